// Package parley is the client of Parley, an eventually consistent key-value store.
//
// A [Client] finds the nodes of its data centre, asks them in turn, and moves on when one fails. It
// repeats a write only in a way that applies it once. Keys, members and fields are strings that may
// hold any bytes.
//
// A call ends at its timeout, or when its context does. It fails with an [*Error], which matches
// either [ErrNotWritten] or [ErrUnknown]. Cancelling does not take back a write that was sent.
package parley

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Config has the settings of a client. Each field has a default, which its zero value stands for.
type Config struct {
	// Endpoints are HOST or HOST:PORT, with 7404 as the default port. One that answers is enough.
	// If there are none, Open takes the hosts in PARLEY_ENDPOINTS, or 127.0.0.1, and fills empty
	// fields from PARLEY_DC, PARLEY_PASSWORD_FILE, PARLEY_PASSWORD and PARLEY_CA_FILE.
	Endpoints []string
	// Keyspace is that of all calls, by default "default".
	Keyspace string
	// Timeout limits each call, or each page of a listing. The default is 2 seconds.
	Timeout time.Duration
	// ReadLevel and WriteLevel are for calls that name none. The defaults are the keyspace's.
	ReadLevel, WriteLevel Level
	// Password is what `parley user add` has printed. With it, the client speaks TLS 1.3.
	Password string
	// GetPassword takes the place of Password, so that it can change. It is called for each request,
	// on many goroutines at once, and has to return when ctx ends. If it fails, nothing is sent.
	GetPassword func(ctx context.Context) (string, error)
	// CAFile has the root certificate to trust, in place of the system's roots. It needs a password.
	CAFile string
	// GetTLSConfig takes the place of CAFile, so that the roots can change. It is called for each new
	// connection. Without a server name, the certificate has to list the node's host.
	GetTLSConfig func(ctx context.Context) (*tls.Config, error)
	// ServerName is a name in your own certificate, if that lists neither node nor endpoint.
	ServerName string
	// DC is the data centre to which the client keeps, by default that of the first endpoint.
	DC string
	// NoDiscovery makes the client ask only its endpoints, in their order. Set it behind a proxy: the
	// client then also marks each put and delete so that the proxy may repeat it.
	NoDiscovery bool
	// MaxInFlight calls may run or wait, by default 4096. Further ones fail with ErrOverloaded,
	// apart from those that renew or release a lock.
	MaxInFlight int
	// MaxConnections are opened to each node for calls, by default 64. Further calls wait. Watches
	// have one of their own, as does the check of a node's health.
	MaxConnections int
	// Observer is told of each call or page that has ended, on the goroutine that has made it.
	Observer func(Call)
}

// Keys has the calls that a [Client] and a [Session] share.
type Keys struct {
	cluster  *cluster
	keyspace string
	session  *Session
}

// Client makes calls in one keyspace. Make one with [Open], and share it among all goroutines.
type Client struct{ Keys }

// Open checks the settings, and returns a client. It sends nothing, so it succeeds while the
// cluster is down.
func Open(config Config) (*Client, error) {
	if err := config.complete(); err != nil {
		return nil, err
	}
	dialer, err := newDialer(config)
	if err != nil {
		return nil, err
	}
	return &Client{Keys{cluster: newCluster(config, dialer), keyspace: config.Keyspace}}, nil
}

// Keyspace returns a view of the client for another keyspace. It shares settings, limits and
// connections, so it costs nothing, and closing either closes both.
func (db *Client) Keyspace(name string) *Client {
	return &Client{Keys{cluster: db.cluster, keyspace: name}}
}

// Close closes all connections, and ends watches and the renewal of locks, which it does not
// release. It first waits, up to the timeout, for releases that have begun. Running and later calls
// fail with [ErrClosed], and with [ErrUnknown] if their write was sent. It may be called again, and
// always returns nil.
func (db *Client) Close() error {
	db.cluster.close()
	return nil
}

var (
	hostPattern     = regexp.MustCompile(`^([\w.-]+|[0-9a-fA-F:.]+(%\w+)?)$`)
	dcPattern       = regexp.MustCompile(`^[\w.-]{0,64}$`)
	passwordPattern = regexp.MustCompile(`^plk_[0-9a-f]{48}$`)
)

const passwordForm = "a password that `parley user add` has printed: plk_ and 48 digits"

func (c *Config) hasPassword() bool { return c.Password != "" || c.GetPassword != nil }

func (c *Config) complete() *Error {
	if len(c.Endpoints) == 0 {
		if err := c.readEnvironment(); err != nil {
			return err
		}
	}
	c.Endpoints = slices.Clone(c.Endpoints)
	for i, text := range c.Endpoints {
		host, port := splitEndpoint(text)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || !hostPattern.MatchString(host) {
			return invalid("the endpoint %q is not HOST or HOST:PORT", text)
		}
		c.Endpoints[i] = net.JoinHostPort(host, port)
	}
	c.Keyspace, c.Timeout = cmp.Or(c.Keyspace, "default"), cmp.Or(c.Timeout, 2*time.Second)
	c.MaxInFlight, c.MaxConnections = cmp.Or(c.MaxInFlight, 4096), cmp.Or(c.MaxConnections, 64)
	needsPassword := c.Password+c.CAFile+c.ServerName != "" || c.GetTLSConfig != nil
	c.Password = strings.TrimSpace(c.Password)
	switch {
	case c.Timeout < 0 || c.MaxInFlight < 0 || c.MaxConnections < 0:
		return invalid("Timeout, MaxInFlight and MaxConnections cannot be negative")
	case !dcPattern.MatchString(c.DC):
		return invalid("%q is not the name of one data centre", c.DC)
	case c.Password != "" && c.GetPassword != nil || c.CAFile != "" && c.GetTLSConfig != nil:
		return invalid("give Password or GetPassword, and CAFile or GetTLSConfig, but not both")
	case needsPassword && c.GetPassword == nil && !passwordPattern.MatchString(c.Password):
		return invalid("for TLS, as with CAFile or PARLEY_CA_FILE, give %s", passwordForm)
	}
	return nil
}

func (c *Config) readEnvironment() *Error {
	// The variable is shared with `parley`, so its ports are not those of HTTP.
	for text := range strings.FieldsSeq(strings.ReplaceAll(os.Getenv("PARLEY_ENDPOINTS"), ",", " ")) {
		host, _ := splitEndpoint(text)
		c.Endpoints = append(c.Endpoints, host)
	}
	if len(c.Endpoints) == 0 {
		c.Endpoints = []string{"127.0.0.1"}
	}
	if file := os.Getenv("PARLEY_PASSWORD_FILE"); file != "" && !c.hasPassword() {
		text, err := os.ReadFile(file)
		if err != nil {
			return invalid("cannot read PARLEY_PASSWORD_FILE: %v", err)
		} else if len(text) == 0 {
			return invalid("the file in PARLEY_PASSWORD_FILE is empty: give %s", passwordForm)
		}
		c.Password = string(text)
	}
	if c.DC = cmp.Or(c.DC, os.Getenv("PARLEY_DC")); !c.hasPassword() {
		c.Password = os.Getenv("PARLEY_PASSWORD")
	}
	if c.GetTLSConfig == nil {
		c.CAFile = cmp.Or(c.CAFile, os.Getenv("PARLEY_CA_FILE"))
	}
	return nil
}

func splitEndpoint(text string) (host, port string) {
	if host, port, err := net.SplitHostPort(text); err == nil {
		return host, port
	}
	return strings.Trim(text, "[]"), "7404"
}
