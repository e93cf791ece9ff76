package main

import (
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"tidemark/it/lines"
)

func loginOptions() []kgo.Opt {
	login := lines.ReadLogin()
	if login == nil {
		return nil
	}
	salted := scram.Auth{User: login.User, Pass: login.Password}
	mechanisms := map[string]sasl.Mechanism{
		"SCRAM-SHA-256": salted.AsSha256Mechanism(),
		"SCRAM-SHA-512": salted.AsSha512Mechanism(),
		"PLAIN":         plain.Auth{User: login.User, Pass: login.Password}.AsMechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: login.Token}.AsMechanism(),
	}
	return []kgo.Opt{kgo.DialTLSConfig(login.TLS()), kgo.SASL(mechanisms[login.Mechanism])}
}
