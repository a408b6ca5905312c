package confman

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
)

var keyPattern = regexp.MustCompile(`^[ -~]+$`)

// credentials are the API key and the certificates, with the files that they come from.
type credentials struct {
	keyFile    string
	ca         string
	clientCert string
	clientKey  string

	key atomic.Pointer[string]     // Nil if there is only a certificate.
	tls atomic.Pointer[tls.Config] // Nil if no address has https.
}

func newCredentials(o *options, cluster cluster) (*credentials, error) {
	// The option Dev replaces the cluster of the variables, with its credentials.
	ofEnvironment := variable
	named := cmp.Or(variable("CONFMAN_ADDRESS"), variable("CONFMAN_DEV"), variable("CONFMAN_PROFILE"))
	if o.addresses == "" && o.dev != "" && named != "" {
		ofEnvironment = func(string) string { return "" }
	}
	c := &credentials{
		ca:         absolute(cmp.Or(o.ca, ofEnvironment("CONFMAN_CA"), cluster.ca, variable("CONFMAN_CA"))),
		clientCert: absolute(cmp.Or(o.clientCert, ofEnvironment("CONFMAN_CLIENT_CERT"))),
	}
	c.clientKey = absolute(cmp.Or(o.clientKey, ofEnvironment("CONFMAN_CLIENT_KEY"), c.clientCert))

	// A node ignores the certificate of a request with a key. So a weaker key must not join a stronger certificate.
	key, keyFile := o.key, o.keyFile
	if key == "" && keyFile == "" && o.clientCert == "" {
		key, keyFile = ofEnvironment("CONFMAN_KEY"), ofEnvironment("CONFMAN_KEY_FILE")
	}
	if c.clientCert != "" {
		cluster.key = ""
	}
	var err error
	switch {
	case key == "" && keyFile != "":
		c.keyFile = absolute(keyFile)
		err = c.loadKey()
	case key != "" || cluster.key != "":
		err = c.setKey(cmp.Or(key, cluster.key), "API key")
	case c.clientCert == "":
		err = errorf(ErrInvalid,
			"no API key for %s: set CONFMAN_KEY or CONFMAN_KEY_FILE (the Go SDK reads no profiles of `confman login`)",
			strings.Join(cluster.addresses, ", "))
	}
	if err != nil {
		return nil, err
	}
	isHTTPS := func(address string) bool { return strings.HasPrefix(address, "https:") }
	if slices.ContainsFunc(cluster.addresses, isHTTPS) {
		return c, c.loadTLS()
	}
	return c, nil
}

// renew reads the files again. One that is being replaced keeps its last
// content, and so does a pipe, which would block.
func (c *credentials) renew() {
	if isRegular(c.keyFile) {
		_ = c.loadKey()
	}
	for _, path := range []string{c.ca, c.clientCert, c.clientKey} {
		if path != "" && !isRegular(path) {
			return
		}
	}
	if c.tls.Load() != nil {
		_ = c.loadTLS()
	}
}

func (c *credentials) loadKey() error {
	text, err := readText(c.keyFile)
	if err != nil {
		return err
	}
	return c.setKey(string(text), "API key in "+c.keyFile)
}

func (c *credentials) setKey(key, description string) error {
	key = strings.TrimSpace(key)
	if !keyPattern.MatchString(key) {
		return errorf(ErrInvalid, "invalid %s: expected one line of ASCII", description)
	}
	c.key.Store(&key)
	return nil
}

func (c *credentials) loadTLS() error {
	authorities, err := c.readAuthorities()
	if err != nil {
		return err
	}
	config := &tls.Config{RootCAs: authorities, MinVersion: tls.VersionTLS12}
	if c.clientCert != "" {
		certificate, err := c.readCertificate()
		if err != nil {
			return err
		}
		// Config.Certificates would silently leave out one of another authority.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return certificate, nil
		}
	}
	c.tls.Store(config)
	return nil
}

func (c *credentials) readCertificate() (*tls.Certificate, error) {
	chain, err := readText(c.clientCert)
	if err != nil {
		return nil, err
	}
	key, err := readText(c.clientKey)
	if err != nil {
		return nil, err
	}
	certificate, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, errorf(ErrInvalid, "cannot use %s with the key in %s: %w", c.clientCert, c.clientKey, err)
	}
	return &certificate, nil
}

func (c *credentials) readAuthorities() (*x509.CertPool, error) {
	if c.ca == "" {
		return defaultAuthorities(), nil
	}
	text, err := readText(c.ca)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, errorf(ErrInvalid, "cannot use %s: no certificate in PEM format", c.ca)
	}
	return pool, nil
}

// defaultAuthorities returns nil for those of the system. Unlike crypto/x509,
// it lets either variable replace all of them, also on macOS and Windows.
func defaultAuthorities() *x509.CertPool {
	file, folders := variable("SSL_CERT_FILE"), variable("SSL_CERT_DIR")
	if file == "" && folders == "" {
		return nil
	}
	paths := []string{file}
	for _, folder := range filepath.SplitList(folders) {
		children, _ := os.ReadDir(folder) // An unreadable folder adds no trust.
		for _, child := range children {
			paths = append(paths, filepath.Join(folder, child.Name()))
		}
	}
	pool := x509.NewCertPool()
	for _, path := range filter(paths, isRegular) {
		// The comments in the files of the system can have any encoding.
		if data, err := os.ReadFile(path); err == nil {
			pool.AppendCertsFromPEM(bytes.TrimPrefix(data, byteOrderMark))
		}
	}
	return pool
}
