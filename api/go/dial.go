package parley

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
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
	d := &dialer{config: config, connections: map[*connection]bool{}}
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

// transport returns one that speaks HTTP/1.1, and knows neither proxies nor redirects.
func (d *dialer) transport(maxConnections, maxIdle int) *http.Transport {
	return &http.Transport{
		DialContext: d.dial, DialTLSContext: d.dial, DisableCompression: true,
		MaxConnsPerHost: maxConnections, MaxIdleConnsPerHost: maxIdle,
		IdleConnTimeout: time.Minute, // A node closes a connection after two.
	}
}

// dial outlives the call that has asked for it, since the next call can use the connection.
func (d *dialer) dial(_ context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(d.lifetime, max(d.config.Timeout, 5*time.Second))
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	plain := &connection{socket, d}
	d.mutex.Lock()
	d.connections[plain] = true
	d.mutex.Unlock()
	var ready net.Conn = plain
	if err = d.lifetime.Err(); err == nil && d.config.Password != "" {
		secured := tls.Client(plain, d.tlsConfig(address))
		if ready, err = secured, secured.HandshakeContext(ctx); err != nil {
			err = fmt.Errorf("TLS has failed (does the cluster have a secret, and is CAFile its root?): %w", err)
		}
	}
	if err != nil {
		plain.Close()
		return nil, err
	}
	return ready, nil
}

func (d *dialer) tlsConfig(address string) *tls.Config {
	if d.hasDerivedRoot {
		return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: d.roots, ServerName: nodeName}
	}
	host, _ := splitEndpoint(address)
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
