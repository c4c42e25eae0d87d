// The client library, by the name that programs include.
#pragma once

#include "api/client/client.h"
#include "api/client/session.h"
