#include <capnp/message.h>

static_assert(__cplusplus == 201703L);
