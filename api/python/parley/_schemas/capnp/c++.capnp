# The one annotation of Cap'n Proto that parley.capnp imports. A pycapnp that pip has compiled comes
# without any schemas.
@0xbdf87d7bb8304e81;

annotation namespace(file) :Text;
