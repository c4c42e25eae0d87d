// Users and secrets, to and from the schema.
#include "api/schema/client_codec.h"

namespace parley::client {

void write_struct(const User& in, schema::User::Builder out) {
  out.setName(text_for(in.name));
  write_texts(in.read, out.initRead(count(in.read.size())));
  write_texts(in.write, out.initWrite(count(in.write.size())));
  out.setObserve(in.observe);
  out.setAdmin(in.admin);
}

User read_struct(schema::User::Reader in) {
  return {text_of(in.getName()), read_texts(in.getRead()), read_texts(in.getWrite()),
          in.getObserve(), in.getAdmin()};
}

void write_struct(const UserChange& in, schema::UserChange::Builder out) {
  out.setMembers(in.members);
  write_texts(in.pending, out.initPending(count(in.pending.size())));
}

UserChange read_struct(schema::UserChange::Reader in) {
  return {in.getMembers(), read_texts(in.getPending())};
}

void write_struct(const NodeSecurity& in, schema::NodeSecurity::Builder out) {
  out.setAddress(text_for(in.address));
  write_texts(in.fingerprints, out.initFingerprints(count(in.fingerprints.size())));
  out.setInsecure(in.insecure);
}

NodeSecurity read_struct(schema::NodeSecurity::Reader in) {
  return {text_of(in.getAddress()), read_texts(in.getFingerprints()), in.getInsecure()};
}

}  // namespace parley::client
