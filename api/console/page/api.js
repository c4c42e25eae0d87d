// Requests to the node that has served the page.

const TIMEOUT_MS = 5000;

// The status is 0 if no answer has come from the node.
class RequestError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
    this.isRefusal = status === 401 || status === 403;
  }
}

// It throws only a RequestError.
export async function ask(path, options = {}) {
  // A proxy may serve the page below a path, and fetch() refuses an address that has a password.
  const url = new URL(`api/v1/${path}`, location.origin + location.pathname);
  let reply;
  let body;
  try {
    reply = await fetch(url, { ...options, signal: AbortSignal.timeout(TIMEOUT_MS) });
    const isJson = reply.ok || reply.headers.get("Content-Type") === "application/json";
    body = isJson ? await reply.json() : { error: (await reply.text()).trim() };
  } catch {
    throw new RequestError(0, "no answer");
  }
  const scheme = reply.headers.get("Parley-Scheme") ?? location.protocol.slice(0, -1);
  if (reply.ok) return { ...body, scheme };
  if (!reply.headers.get("Content-Type")?.startsWith("text/html")) {
    throw new RequestError(reply.status, body.error);
  }
  throw new RequestError(reply.status < 500 ? reply.status : 0, `a proxy says ${reply.status}`);
}
