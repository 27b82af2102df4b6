package connect

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// trust makes TLS settings from files, and makes them again whenever the files have
// changed. While files are being renewed, one may be newer than another. As long as
// they do not fit each other, the last good settings are used.
type trust struct {
	Surroundings
	spec *spec.TLS
	path string // of the settings that contain tls: kafka, registries.NAME

	mu      sync.Mutex
	files   pems // of the settings in use
	current *tls.Config
	version int // of current

	bad    pems  // the last files that could not be used
	err    error // why they could not be used
	tried  time.Time
	logged time.Time
}

// pems are the files: authorities, certificate, key.
type pems [3][]byte

func (p pems) equal(o pems) bool {
	return slices.EqualFunc(p[:], o[:], bytes.Equal)
}

// config returns the settings, which must not be changed, and their version.
func (t *trust) config() (*tls.Config, int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	files, err := t.read()
	if err == nil && (t.current == nil || !files.equal(t.files)) {
		err = t.use(files)
	}
	switch {
	case err != nil && t.current == nil:
		return nil, 0, err
	case err != nil && time.Since(t.logged) > logInterval:
		t.logged = time.Now()
		t.log().Warn("Could not reload the TLS files. New connections will use the previous certificates until the "+
			"files are fixed.", "error", err)
	}
	return t.current, t.version, nil
}

// use makes settings from files. Files that were wrong are tried again, since only the
// key's password may have been wrong. But they are tried only after a while, since it
// takes long to derive a key.
func (t *trust) use(files pems) error {
	if t.err != nil && files.equal(t.bad) && time.Since(t.tried) < logInterval {
		return t.err
	}
	made, err := t.load(files)
	if t.err = err; err != nil {
		t.bad, t.tried = files, time.Now()
		return err
	}
	if t.current != nil {
		t.log().Info("The TLS files have changed and were reloaded for new connections.", "of", t.path)
	}
	t.files, t.current = files, made
	t.version++
	return nil
}

func (t *trust) read() (files pems, err error) {
	for i, f := range []struct{ name, field string }{{t.spec.CA, "ca"}, {t.spec.Cert, "cert"}, {t.spec.Key, "key"}} {
		if f.name == "" {
			continue
		}
		if files[i], err = readFile(f.name, mostPEM); err != nil {
			return files, t.refuse(t.path+".tls."+f.field, "the file cannot be read: %v", err)
		}
	}
	return files, nil
}

func (t *trust) load(files pems) (*tls.Config, error) {
	made := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.spec.ServerName}
	if t.spec.CA != "" {
		var err error
		if made.RootCAs, err = t.authorities(t.path+".tls.ca", t.spec.CA, files[0]); err != nil {
			return nil, err
		}
	}
	if t.spec.Cert != "" {
		pair, err := t.pair(files[1], files[2])
		if err != nil {
			return nil, err
		}
		made.Certificates = []tls.Certificate{pair}
	}
	return made, nil
}

// authorities returns the certificates in data, which is the file name of the setting at path.
func (s Surroundings) authorities(path, name string, data []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(data) {
		return nil, s.refuse(path, "%s contains no certificate; "+
			"expected a PEM file, which begins with -----BEGIN CERTIFICATE-----", name)
	}
	if isCut(data) {
		return nil, s.refuse(path, "%s ends in the middle of a certificate", name)
	}
	return pool, nil
}

// isCut reports whether PEM ends inside a block.
func isCut(text []byte) bool {
	for {
		block, rest := pem.Decode(text)
		if block == nil {
			return bytes.Contains(rest, []byte("-----B"))
		}
		text = rest
	}
}

func (t *trust) pair(cert, key []byte) (tls.Certificate, error) {
	if isEncrypted(key) {
		if t.spec.Password.IsZero() {
			return tls.Certificate{}, t.refuse(t.path+".tls.key", "%s is encrypted; "+
				"add its password under tls, for example `password: {env: KEY_PASSWORD}` or "+
				"`password: {file: /run/secrets/key-password}`", t.spec.Key)
		}
		password, err := t.Surroundings.Secret(t.spec.Password, t.path+".tls.password")
		if err != nil {
			return tls.Certificate{}, err
		}
		if key, err = decrypt(key, password); err != nil {
			return tls.Certificate{}, t.refuse(t.path+".tls.key", "%s: %v", t.spec.Key, err)
		}
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return pair, t.refuse(t.path+".tls.cert", "cannot load the key pair %s and %s: %v", t.spec.Cert, t.spec.Key, err)
	}
	return pair, nil
}
