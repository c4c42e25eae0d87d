package parley

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// A link has the connections to one node. If that is given by a name with several addresses, new
// connections go to one of them, and to the next after a failure.
type link struct {
	dialer        *dialer
	address       string          // HOST:PORT
	calls, others *http.Transport // The latter is for watches and greetings.

	mutex    sync.Mutex
	hosts    []string // the numeric addresses, beginning with the one in use
	renewals int
	greeting *sharedGreeting
}

func newLink(d *dialer, address string) *link {
	l := &link{dialer: d, address: address}
	l.calls, l.others = l.transport(d.config.MaxConnections, d.config.MaxConnections), l.transport(0, 1)
	return l
}

// transport returns one that speaks HTTP/1.1, and knows neither proxies nor redirects.
func (l *link) transport(maxConnections, maxIdle int) *http.Transport {
	return &http.Transport{
		DialContext: l.dial, DialTLSContext: l.dial, DisableCompression: true,
		MaxConnsPerHost: maxConnections, MaxIdleConnsPerHost: maxIdle,
		IdleConnTimeout: time.Minute, // A node closes a connection after two.
	}
}

// dial outlives the call that has asked for it, since the next call can use the connection.
func (l *link) dial(context.Context, string, string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(l.dialer.lifetime, max(l.dialer.config.Timeout, 5*time.Second))
	defer cancel()
	name, port := splitEndpoint(l.address)
	found, err := l.dialer.lookup(ctx, name)
	if err != nil {
		return nil, err
	}
	host, renewals := l.choose(found)
	connection, err := l.dialer.dial(ctx, net.JoinHostPort(host, port), name)
	if err != nil && len(found) > 1 {
		l.renew(renewals)
	}
	return connection, err
}

// choose takes what the name stands for now, and keeps the order of the addresses that it knew.
func (l *link) choose(found []string) (host string, renewals int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.hosts = slices.DeleteFunc(l.hosts, func(host string) bool { return !slices.Contains(found, host) })
	for _, host := range found {
		if !slices.Contains(l.hosts, host) {
			l.hosts = append(l.hosts, host)
		}
	}
	return l.hosts[0], l.renewals
}

// state returns the number of addresses, and what a later renew needs.
func (l *link) state() (addresses, renewals int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return max(len(l.hosts), 1), l.renewals
}

// renew goes on to the next address, and closes the idle connections, which may be dead too. Of all
// who have seen the same state, only the first does so.
func (l *link) renew(renewals int) {
	l.mutex.Lock()
	isFirst := l.renewals == renewals
	if isFirst {
		if l.renewals++; len(l.hosts) > 1 {
			l.hosts, l.greeting = append(l.hosts[1:], l.hosts[0]), nil
		}
	}
	l.mutex.Unlock()
	if isFirst {
		l.calls.CloseIdleConnections()
		l.others.CloseIdleConnections()
	}
}
