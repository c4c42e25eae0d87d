package parley

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"
)

// Every certificate that is derived from a cluster's secret has this name.
const nodeName = "node.parley.invalid"

var derivedRootPattern = regexp.MustCompile(`^CN=Parley root [0-9a-f]{8}$`)

// A dialer makes the connections of a client, and can close them all.
type dialer struct {
	config         Config
	roots          *x509.CertPool // nil for those of the system
	hasDerivedRoot bool
	lifetime       context.Context // ends when the client is closed
	end            context.CancelFunc
	lookup         func(ctx context.Context, name string) ([]string, error)
	maxSpare       time.Duration // A node expels and reports a connection without a login after 10 s.

	mutex       sync.Mutex
	connections map[*connection]bool
}

type connection struct {
	net.Conn
	dialer *dialer
}

func (c *connection) Close() error {
	c.dialer.mutex.Lock()
	delete(c.dialer.connections, c)
	c.dialer.mutex.Unlock()
	return c.Conn.Close()
}

func newDialer(config Config) (*dialer, *Error) {
	d := &dialer{config: config, lookup: net.DefaultResolver.LookupHost, maxSpare: 3 * time.Second, connections: map[*connection]bool{}}
	if config.CAFile != "" {
		text, err := os.ReadFile(config.CAFile)
		if err != nil {
			return nil, invalid("cannot read CAFile: %v", err)
		}
		if d.roots = x509.NewCertPool(); !d.roots.AppendCertsFromPEM(text) {
			return nil, invalid("CAFile has no certificate in PEM form, as `parley ca` prints it")
		}
		// No other authority may vouch for the name that all nodes share.
		derived := x509.NewCertPool()
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			root, err := x509.ParseCertificate(block.Bytes)
			if err == nil && derivedRootPattern.MatchString(root.Subject.String()) {
				derived.AddCert(root)
				d.roots, d.hasDerivedRoot = derived, true
			}
		}
	}
	d.lifetime, d.end = context.WithCancel(context.Background())
	return d, nil
}

// password returns the one to send now, which is empty only for a client without TLS.
func (d *dialer) password(ctx context.Context) (string, *Error) {
	if d.config.GetPassword == nil {
		return d.config.Password, nil
	}
	password, err := d.config.GetPassword(ctx)
	if err != nil {
		return "", refusal("no_password", "GetPassword has failed: %v", err).because(err)
	} else if password = strings.TrimSpace(password); !passwordPattern.MatchString(password) {
		return "", refusal("no_password", "GetPassword has to return %s", passwordForm)
	}
	return password, nil
}

// dial connects to a numeric address of the host.
func (d *dialer) dial(ctx context.Context, address, host string) (net.Conn, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	plain := &connection{socket, d}
	d.mutex.Lock()
	d.connections[plain] = true
	d.mutex.Unlock()
	var ready net.Conn = plain
	if err = d.lifetime.Err(); err == nil && d.config.hasPassword() {
		ready, err = d.secure(ctx, plain, host)
	}
	if err != nil {
		plain.Close()
		return nil, err
	}
	return ready, nil
}

func (d *dialer) secure(ctx context.Context, plain net.Conn, host string) (net.Conn, error) {
	config, err := d.tlsConfig(ctx, host)
	if err != nil {
		return nil, fmt.Errorf("GetTLSConfig has failed: %w", err)
	}
	secured := tls.Client(plain, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("TLS has failed (does the cluster have a secret, and does the client have its root?): %w", err)
	}
	return secured, secured.SetReadDeadline(time.Now().Add(d.maxSpare)) // The first request lifts it.
}

func (d *dialer) tlsConfig(ctx context.Context, host string) (*tls.Config, error) {
	if d.config.GetTLSConfig == nil {
		return d.ownTLSConfig(host), nil
	}
	config, err := d.config.GetTLSConfig(ctx)
	if err != nil || config == nil {
		return nil, cmp.Or(err, errors.New("it has returned nil"))
	}
	config = config.Clone()
	config.MinVersion, config.NextProtos = tls.VersionTLS13, nil
	config.ServerName = cmp.Or(config.ServerName, d.config.ServerName, host)
	return config, nil
}

func (d *dialer) ownTLSConfig(host string) *tls.Config {
	if d.hasDerivedRoot {
		return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: d.roots, ServerName: nodeName}
	}
	names := append([]string{cmp.Or(d.config.ServerName, host), host}, d.config.Endpoints...)
	// The standard check takes only one name, so this one takes its place.
	verify := func(state tls.ConnectionState) (err error) {
		wanted := x509.VerifyOptions{Roots: d.roots, Intermediates: x509.NewCertPool()}
		for _, issuer := range state.PeerCertificates[1:] {
			wanted.Intermediates.AddCert(issuer)
		}
		for _, name := range names {
			wanted.DNSName, _ = splitEndpoint(name)
			if _, err = state.PeerCertificates[0].Verify(wanted); err == nil && wanted.DNSName != "" {
				return nil
			}
		}
		return err
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, ServerName: names[0], InsecureSkipVerify: true, VerifyConnection: verify}
}

func (d *dialer) closeAll() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for c := range d.connections {
		c.Conn.Close()
	}
}
