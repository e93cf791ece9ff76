package lines

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"os"
)

// Login is the file that IT_LOGIN names.
type Login struct {
	CA        string
	Mechanism string
	User      string
	Password  string
	Token     string
}

func mustRead(path string) []byte {
	data, err := os.ReadFile(path)
	if err != nil {
		panic(err)
	}
	return data
}

// ReadLogin returns nil if the driver connects without TLS and a login.
func ReadLogin() *Login {
	path := os.Getenv("IT_LOGIN")
	if path == "" {
		return nil
	}
	var login Login
	if err := json.Unmarshal(mustRead(path), &login); err != nil {
		panic(err)
	}
	return &login
}

// TLS trusts only the CA of the login.
func (login *Login) TLS() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(mustRead(login.CA))
	return &tls.Config{RootCAs: roots}
}
