package parley

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strconv"
	"time"
)

const (
	release        = "0.6" // the oldest one that can serve this library
	maxAnswerBytes = 256 << 20
)

// These are the reasons for which an attempt is given up.
var (
	errLate      = errors.New("no answer in time")
	errOvertaken = errors.New("another node has answered in its place")
	errNeedless  = errors.New("no answer yet")
)

// An attempt is a request to one node. It may run beside others, and so has its own copy of that.
type attempt struct {
	request
	node                 *node
	ctx                  context.Context
	cancel               context.CancelCauseFunc
	start                time.Time
	renewals             int     // of the node's link, at the start
	items                []*item // of a list
	isGreeting, isRemote bool
	hasToken             bool
	report               *Attempt

	// Its goroutine sets these. The failure speaks of this attempt alone.
	isSent, isMarked bool
	status           int
	answer           *answer
	failure          *Error
}

func newAttempt(ctx context.Context, n *node, r request) *attempt {
	a := &attempt{request: r, node: n, start: time.Now()}
	a.ctx, a.cancel = context.WithCancelCause(ctx)
	_, a.renewals = n.state()
	return a
}

// exchange sends an attempt, and waits for its answer until it is cancelled.
func (c *call) exchange(a *attempt) (*answer, *Error) {
	password, e := c.cluster.password(a.ctx)
	if e != nil {
		return nil, e
	}
	message, transport := c.message(a, password)
	query := message.URL.RawQuery
	// Go calls this on our goroutine, before it writes anything. So it proves whether anything can
	// have been sent, and it can tell the node times that leave out the wait for the connection.
	connected := func(info httptrace.GotConnInfo) {
		a.isSent = true
		if password != "" {
			info.Conn.SetReadDeadline(time.Time{}) // The connection is no spare one any more.
		} else if !c.cluster.config.NoDiscovery {
			message.URL.Host = info.Conn.RemoteAddr().String() // A node takes a name for a web page's.
		}
		if a.timeoutName != "" {
			// The node has to answer a little earlier, and refuses the request if it was frozen so long.
			allowed := max(c.left()-min(c.left()/10, 100*time.Millisecond), time.Millisecond)
			message.URL.RawQuery = query + "&" + a.timeoutName + "=" + strconv.FormatInt(allowed.Milliseconds(), 10) + "ms"
		}
		if a.kind > reading {
			c.mark(a, message.Header)
		}
	}
	response, err := transport.RoundTrip(message.WithContext(httptrace.WithClientTrace(a.ctx, &httptrace.ClientTrace{GotConn: connected})))
	if err != nil {
		return nil, c.noAnswer(a, err)
	}
	a.status = response.StatusCode
	answered, e, err := c.receive(a, response)
	if err != nil {
		return nil, c.noAnswer(a, err)
	}
	return answered, e
}

// mark gives a write its retry age, unless it is the first attempt and no proxy can repeat it.
func (c *call) mark(a *attempt, header http.Header) {
	now := time.Now()
	isFirst := a.firstSent.CompareAndSwap(nil, &now)
	if a.isMarked = a.hasOpIDs() && (!isFirst || a.isPutOrDelete() && c.mayBeProxy(a.node)); a.isMarked {
		header["Parley-Retry-Age"] = []string{strconv.FormatInt(max(now.Sub(*a.firstSent.Load()), 0).Milliseconds(), 10)}
	}
}

func (c *call) mayBeProxy(n *node) bool { return c.cluster.config.NoDiscovery || n.isProxy.Load() }

// marksRetries tells whether every repeat of an operation is ours, which a proxy would not ensure.
func (c *call) marksRetries(op operation) bool { return op.isDrawn && !c.cluster.config.NoDiscovery }

func (c *call) message(a *attempt, password string) (*http.Request, *http.Transport) {
	r, n := &a.request, a.node
	transport, scheme, query := n.calls, "http", r.query
	header := http.Header{"Parley-Needs": {release}, "User-Agent": nil}
	set := func(name, value string) {
		if value != "" {
			header[name] = []string{value}
		}
	}
	dc, id := c.cluster.route(n)
	set("Parley-Node", id)
	set("Parley-At-Least", r.atLeast)
	set("Parley-Context", string(r.contextHeader))
	set("Parley-Op-Id", r.op.id)
	if r.op.firstSentMs != 0 {
		set("Parley-First-Sent", strconv.FormatInt(r.op.firstSentMs, 10))
	}
	if password != "" {
		scheme = "https"
		set("Authorization", "Bearer "+password)
	}
	if query += when(c.marksRetries(r.op), "marks_retries"); !r.isGlobal {
		query += parameter("dc", dc)
	}
	if r.kind == greeting || r.isStream {
		transport = n.others
	}
	// Nothing tidies an opaque path, so the keys "." and ".." stay as they are.
	message := &http.Request{Method: r.method, Header: header, URL: &url.URL{Scheme: scheme, Host: n.address, Opaque: r.path, RawQuery: query}}
	if body := r.body; len(body) > 0 {
		message.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
		message.Body, message.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	return message, transport
}

// noAnswer words a failure of the connection, or an answer that makes no sense.
func (c *call) noAnswer(a *attempt, err error) *Error {
	n, why, cause, stop := a.node, err.Error(), context.Cause(a.ctx), c.interruption()
	if stop != nil {
		// If all contexts end before a second attempt is due, only this check finds a frozen node.
		c.cluster.probe(n)
		cause = errNeedless
	}
	if cause != nil {
		why, err = cause.Error(), nil // It must not look as if the caller had cancelled.
	}
	if cause == errOvertaken {
		n.isOvertaken.Store(true)
	}
	if cause != errNeedless {
		c.cluster.demote(n)
	}
	if !a.isSent {
		return refusal("unreachable", "cannot connect to %s: %s", n.address, why).because(err)
	}
	if a.status == 0 && (cause != errNeedless || stop != nil && stop.cause == context.DeadlineExceeded) {
		n.renew(a.renewals)
	}
	return a.unanswered(n.address + ": " + why).because(err)
}

// unanswered returns the error of an attempt that was sent, and has no answer to rely on.
func (r *request) unanswered(why string) *Error {
	if r.kind <= reading {
		return refusal("unavailable", "%s", why)
	}
	return unknown("%s", why)
}

// receive returns an answer, a node's refusal, or else why there is neither.
func (c *call) receive(sent *attempt, response *http.Response) (*answer, *Error, error) {
	r, n, status, header, a := &sent.request, sent.node, response.StatusCode, response.Header, new(answer)
	clockMs, _ := strconv.ParseInt(header.Get("Parley-Time"), 10, 64)
	isProxied := header["Server"] != nil || header["Via"] != nil
	n.isProxy.Store(isProxied)
	if r.isStream && status == 200 && clockMs != 0 {
		c.cluster.heard(n, clockMs, false, false)
		a.stream = newStream(sent, response.Body)
		return a, nil, a.stream.readPage()
	}
	body, err := readBody(response)
	if err != nil {
		return nil, nil, err
	}
	isRaw := status == 200 && header.Get("Content-Type") == "application/octet-stream"
	switch {
	case status == 200 && r.into != nil:
		a.other = r.into()
		err = decode(body, a.other)
	case isRaw:
		err = a.readRaw(header, body)
	default:
		err = decode(body, a)
	}
	// Only a node can say what has become of a request. A proxy may answer 503 after passing it on.
	if err != nil || a.Error == nil && clockMs == 0 {
		return nil, nil, fmt.Errorf("the answer with the status %d is not Parley's: %.100q", status, body)
	}
	e := r.judge(status, a)
	if e != nil && clockMs == 0 && (status == 400 || status == 405 || status == 401 && !n.isGiven) {
		e = refusal("unsupported", "the node at %s is older than %s: upgrade it", n.address, release)
	}
	if e != nil && e.Code == "unauthenticated" && !c.cluster.config.hasPassword() {
		e.Message = "the cluster needs a login: set PARLEY_PASSWORD_FILE and PARLEY_CA_FILE, or with Endpoints give Password and CAFile"
	}
	if e != nil && isProxied && r.mayHideRepeat(status, e) {
		e.Outcome, e.Message = Unknown, e.Message+"; a proxy may have sent it before"
	}
	if clockMs == 0 || e != nil && e.isOfUnfitNode() {
		c.cluster.demote(n)
	} else {
		c.cluster.heard(n, clockMs, r.kind == greeting, e == nil && r.tally != tally{})
	}
	return a, e, nil
}

// mayHideRepeat tells whether a refusal that has come through a proxy may speak only of the proxy's
// own repeat, which HTTP allows for PUT and DELETE. No node takes an invalid or forbidden request.
func (r *request) mayHideRepeat(status int, e *Error) bool {
	holdsEverywhere := slices.Contains([]int{400, 401, 403, 412, 413}, status) && e.Code != "not_found"
	isRepeatable := r.method == http.MethodPut || r.method == http.MethodDelete
	return isRepeatable && e.Outcome == NotWritten && !holdsEverywhere && !e.isDecided()
}

func readBody(response *http.Response) ([]byte, error) {
	defer response.Body.Close()
	if size := response.ContentLength; size >= 0 && size <= maxAnswerBytes {
		body := make([]byte, size)
		_, err := io.ReadFull(response.Body, body)
		return body, err
	}
	return io.ReadAll(http.MaxBytesReader(nil, response.Body, maxAnswerBytes))
}

// readRaw reads a get whose body is the value, which costs far less than JSON.
func (a *answer) readRaw(header http.Header, body []byte) (err error) {
	a.Info = Info{
		Context: Context(header.Get("Parley-Context")), Level: Level(header.Get("Parley-Level")), DC: header.Get("Parley-Dc"),
		Degraded: header.Get("Parley-Degraded") != "", Partial: header.Get("Parley-Partial") != "",
	}
	a.Values = valueList{{Type: cmp.Or(header.Get("Parley-Type"), "string"), Data: body, Version: header.Get("Parley-Version")}}
	a.FromHint, a.isCut = header.Get("Parley-From-Hint") != "", header.Get("Parley-Omitted") != ""
	if text := header.Get("Parley-Expires-At"); text != "" {
		a.Values[0].TTL, _ = time.ParseDuration(header.Get("Parley-Ttl-Ms") + "ms")
		a.Values[0].ExpiresAt, err = time.Parse(time.RFC3339, text)
	}
	return err
}

// judge returns nil for the answer of a success, also of one item of a list.
func (r *request) judge(status int, a *answer) *Error {
	if a.Error == nil {
		// A read gets 404 for an absent key and 409 for siblings, and the change of an expiry gets 404.
		isRead := r.kind <= reading && (status == 200 || a.Values != nil)
		if a.other != nil || r.into == nil && !r.isStream && (isRead || a.Outcome == OK || status == 200 && a.Answers != nil) {
			return nil
		}
		return r.unanswered(fmt.Sprintf("the answer with the status %d has no outcome", status))
	}
	e := refusal(a.Error.Code, "%s", a.Error.Message)
	e.answer, e.RetryAfter, e.Values = a, time.Duration(a.Error.RetryAfterMs)*time.Millisecond, a.Values
	if r.kind > reading {
		isRefused := status == 503 || status/100 == 4
		if !isRefused || cmp.Or(a.Outcome, NotWritten) != NotWritten {
			e.Outcome, e.WillFinish = Unknown, a.WillFinish
		}
		if a.Level != "" {
			e.Receipt = &a.Receipt
		}
	}
	return e
}
