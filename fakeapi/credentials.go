package fakeapi

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/server"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// credentials are the keys, the token and the port that a kubeconfig of the server depends on. They
// are saved in Options.Storage.Dir, so that old kubeconfigs work with a later server.
type credentials struct {
	Authority privateKey // signs certificates
	Accounts  privateKey // signs tokens of service accounts
	Admin     string     // is the administrator's token
	Port      string     // is empty if the server is in memory
}

// loadCredentials returns the stored credentials, or new ones.
func (d data) loadCredentials() (credentials, error) {
	if d.credentials == nil {
		return newCredentials()
	}
	snapshot, err := d.credentials.Load()
	if err != nil {
		return credentials{}, err
	}
	if len(snapshot.Records) == 0 {
		return newCredentials()
	}
	var c credentials
	err = json.Unmarshal(snapshot.Records[0].Data, &c)
	return c, err
}

func (d data) saveCredentials(c credentials) error {
	if d.credentials == nil {
		return nil
	}
	encoded, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return d.credentials.Write(store.Record{Key: "latest", Data: encoded})
}

func newCredentials() (credentials, error) {
	c := credentials{Admin: server.RandomToken()}
	for _, key := range []*privateKey{&c.Authority, &c.Accounts} {
		var err error
		if key.PrivateKey, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
			return c, fmt.Errorf("create a private key: %w", err)
		}
	}
	return c, nil
}

// privateKey is a key on the curve P-256. It is encoded in JSON as its raw bytes.
type privateKey struct{ *ecdsa.PrivateKey }

// MarshalJSON implements json.Marshaler.
func (k privateKey) MarshalJSON() ([]byte, error) {
	data, err := k.Bytes()
	if err != nil {
		return nil, err
	}
	return json.Marshal(data)
}

// UnmarshalJSON implements json.Unmarshaler.
func (k *privateKey) UnmarshalJSON(text []byte) error {
	var data []byte
	err := json.Unmarshal(text, &data)
	if err == nil {
		k.PrivateKey, err = ecdsa.ParseRawPrivateKey(elliptic.P256(), data)
	}
	return err
}
