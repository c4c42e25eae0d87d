package parley

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"time"
)

const (
	release        = "0.6" // the oldest one that can serve this library
	maxAnswerBytes = 256 << 20
	maxAttempts    = 256 // that a call reports
)

// attempt sends a request to one node, and waits for a connection and for the answer at most `wait`
// each. Its error speaks of this attempt alone.
func (c *call) attempt(n *node, r *request, wait time.Duration) (*answer, *Error) {
	start, status := time.Now(), 0
	ctx, cancel := context.WithCancel(c.ctx)
	timer := time.AfterFunc(wait, cancel)
	defer timer.Stop()
	var sentAt time.Time
	message, transport := c.message(n, r)
	query := message.URL.RawQuery
	// Go calls this on our goroutine, before it writes anything. So it proves whether anything can
	// have been sent, and it can tell the node times that leave out the wait for the connection.
	connected := func(httptrace.GotConnInfo) {
		if sentAt = time.Now(); r.kind == once {
			wait = c.left()
		}
		wait = min(wait, c.left())
		timer.Reset(wait)
		if r.timeoutName != "" {
			// The node has to answer a little earlier, and refuses the request if it was frozen so long.
			allowed := max(wait-min(wait/10, 100*time.Millisecond), time.Millisecond)
			message.URL.RawQuery = query + "&" + r.timeoutName + "=" + strconv.FormatInt(allowed.Milliseconds(), 10) + "ms"
		}
		if !r.op.openSince.IsZero() && (r.op.id != "" || r.makeBody != nil) {
			message.Header["Parley-Retry-Age"] = []string{strconv.FormatInt(sentAt.Sub(r.op.openSince).Milliseconds(), 10)}
		}
	}
	response, err := transport.RoundTrip(message.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: connected})))
	var a *answer
	var e *Error
	if err == nil {
		status = response.StatusCode
		a, e, err = c.receive(r, &stream{node: n, response: response, ctx: ctx, cancel: cancel})
	}
	if err != nil {
		e = c.noAnswer(n, r, err, !sentAt.IsZero(), ctx.Err() != nil)
	}
	if r.stream == nil || e != nil {
		cancel()
	}
	if r.review != nil {
		e = r.review(a, e)
	}
	if e != nil && e.Outcome == Unknown && r.op.openSince.IsZero() {
		r.op.openSince = cmp.Or(sentAt, start)
	}
	if c.cluster.config.Observer != nil && r.kind != greeting {
		c.mutex.Lock()
		if c.attempts = append(c.attempts, Attempt{n.address, time.Since(start), status}); len(c.attempts) > maxAttempts {
			c.attempts = c.attempts[1:]
		}
		c.mutex.Unlock()
	}
	return a, e
}

func (c *call) message(n *node, r *request) (*http.Request, *http.Transport) {
	config, transport, scheme, query := &c.cluster.config, c.cluster.calls, "http", r.query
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
	if config.Password != "" {
		scheme = "https"
		set("Authorization", "Bearer "+config.Password)
	}
	if query += when(r.op.isDrawn, "marks_retries"); !r.isGlobal {
		query += parameter("dc", dc)
	}
	if r.kind == greeting || r.stream != nil {
		transport = c.cluster.others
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
func (c *call) noAnswer(n *node, r *request, err error, wasSent, isLate bool) *Error {
	why := err.Error()
	if c.interruption() != nil {
		// If all contexts end before an attempt would, only this check finds a frozen node.
		c.cluster.probe(n)
		why, err = "no answer yet", nil
	} else if c.cluster.demote(n); isLate {
		why, err = "no answer in time", nil // It must not look as if the caller had cancelled.
	}
	if !wasSent {
		return refusal("unreachable", "cannot connect to %s: %s", n.address, why).because(err)
	}
	return r.unanswered(n.address + ": " + why).because(err)
}

// unanswered returns the error of an attempt that was sent, and has no answer to rely on.
func (r *request) unanswered(why string) *Error {
	if r.kind <= reading {
		return refusal("unavailable", "%s", why)
	}
	return unknown("%s", why)
}

// receive returns an answer, a node's refusal, or else why there is neither.
func (c *call) receive(r *request, s *stream) (*answer, *Error, error) {
	n, status, header := s.node, s.response.StatusCode, s.response.Header
	clockMs, _ := strconv.ParseInt(header.Get("Parley-Time"), 10, 64)
	if r.stream != nil && status == 200 && clockMs != 0 {
		c.cluster.heard(n, clockMs, false, false)
		return nil, nil, r.stream(s)
	}
	body, err := readBody(s.response)
	if err != nil {
		return nil, nil, err
	}
	a := new(answer)
	isRaw := status == 200 && header.Get("Content-Type") == "application/octet-stream"
	switch {
	case isRaw:
		err = a.readRaw(header, body)
	case status == 200 && r.into != nil:
		err = json.Unmarshal(body, r.into)
	default:
		err = json.Unmarshal(body, a)
	}
	// Only a node can say what has become of a request. A proxy may answer 503 after passing it on.
	if err != nil || a.Error == nil && clockMs == 0 {
		return nil, nil, fmt.Errorf("the answer with the status %d is not Parley's: %.100q", status, body)
	}
	e := r.judge(status, a)
	if e != nil && clockMs == 0 && (status == 400 || status == 405 || status == 401 && !n.isGiven) {
		e = refusal("unsupported", "the node at %s is older than %s: upgrade it", n.address, release)
	}
	if clockMs == 0 || e != nil && (e.Code == "wrong_node" || e.Code == "not_ready" || e.Code == "unsupported") {
		c.cluster.demote(n)
	} else {
		c.cluster.heard(n, clockMs, r.kind == greeting, e == nil && r.tally != tally{})
	}
	return a, e, nil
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
		if isRead || a.Outcome == OK || status == 200 && (r.into != nil || a.Answers != nil) {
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
