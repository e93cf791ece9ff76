package main

import (
	"context"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"tidemark/it/lines"
)

// sarama leaves SCRAM's messages to its user. These come from franz-go.
type scramClient struct {
	mechanism string
	session   sasl.Session
	first     []byte
	done      bool
}

func (c *scramClient) Begin(user, password, _ string) (err error) {
	auth := scram.Auth{User: user, Pass: password}
	mechanism := auth.AsSha256Mechanism()
	if c.mechanism == sarama.SASLTypeSCRAMSHA512 {
		mechanism = auth.AsSha512Mechanism()
	}
	c.session, c.first, err = mechanism.Authenticate(context.Background(), "")
	return err
}

func (c *scramClient) Step(challenge string) (string, error) {
	if challenge == "" {
		return string(c.first), nil
	}
	done, response, err := c.session.Challenge([]byte(challenge))
	c.done = done
	return string(response), err
}

func (c *scramClient) Done() bool { return c.done }

type fixedToken string

func (token fixedToken) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(token)}, nil
}

func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	login := lines.ReadLogin()
	if login == nil {
		return config
	}
	config.Net.TLS.Enable = true
	config.Net.TLS.Config = login.TLS()
	config.Net.SASL.Enable = true
	config.Net.SASL.Mechanism = sarama.SASLMechanism(login.Mechanism)
	config.Net.SASL.User = login.User
	config.Net.SASL.Password = login.Password
	config.Net.SASL.TokenProvider = fixedToken(login.Token)
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
		return &scramClient{mechanism: login.Mechanism}
	}
	return config
}
