package outbox

import (
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/secret"
	"github.com/troupe-go/troupe/internal/wire"
)

// Key encrypts one IfRefused command, which is returned to the sender of a durable message when the
// receiver refuses that message.
//
// The command is stored among the receiver's events, because it must be written atomically with the
// refusal. It contains the sender's data, which shouldn't stay there, but a journal can't delete an
// event from the middle of a history. The receiver therefore stores the command encrypted, after
// storing the key separately under [KeysID]. Once the command is delivered, the courier deletes the
// key, which makes the stored command unreadable.
type Key struct {
	// Seq is the sequence number of the event in which the key is stored.
	Seq uint64
	// To is the entity to which the message is returned.
	To     Address
	secret []byte
}

// NewKey returns a random encryption key. The key's bytes never affect control flow, so they
// needn't be derived from a simulation's seed.
func NewKey(seq uint64, to Address) *Key {
	k := &Key{Seq: seq, To: to, secret: make([]byte, 32)}
	_, _ = secret.Numbers(0, "").Read(k.secret) // never fails
	return k
}

// Append appends the stored form of k.
func (k *Key) Append(b []byte) []byte { return wire.AppendBytes(k.To.append(b), k.secret) }

// DecodeKey reverses [Key.Append] for the event with the number seq.
func DecodeKey(seq uint64, payload []byte) (*Key, error) {
	r := wire.NewReader(payload)
	k := &Key{Seq: seq, To: readAddress(r), secret: r.Bytes()}
	return k, r.Err()
}

// encryptedName replaces the name of the command in an encrypted message. No program registers it,
// so a message that can't be decrypted is parked, and neither lost nor misread.
const encryptedName = "troupe.outbox.Encrypted.v1"

// Encrypted is the payload of the command in an encrypted message.
type Encrypted struct {
	// KeySeq is the [Key.Seq] of the encryption key, among the keys of the entity that has stored
	// the message.
	KeySeq uint64
	// Command is the wire name of the encrypted command, for display to operators.
	Command    string
	ciphertext []byte
}

// Encrypted returns the encrypted content of m, if it has any.
func (m *Message) Encrypted() (Encrypted, bool) {
	if m.Command.Name != encryptedName {
		return Encrypted{}, false
	}
	r := wire.NewReader(m.Command.Payload)
	e := Encrypted{KeySeq: r.Uvarint(), Command: r.String(), ciphertext: r.Bytes()}
	return e, r.Err() == nil
}

// Encrypt returns a message that reveals only the purpose, the receiver and the command's name of m.
func (k *Key) Encrypt(m Message) (Message, error) {
	aead, err := k.cipher()
	if err != nil {
		return Message{}, err
	}
	payload := wire.AppendString(wire.AppendUvarint(nil, k.Seq), m.Command.Name)
	payload = wire.AppendBytes(payload, aead.Seal(nil, nil, m.Append(nil), nil))
	return Message{Purpose: m.Purpose, To: m.To, Command: Encoded{Name: encryptedName, Payload: payload}}, nil
}

// Decrypt reverses [Key.Encrypt].
func (k *Key) Decrypt(e Encrypted) (Message, error) {
	aead, err := k.cipher()
	if err != nil {
		return Message{}, err
	}
	plain, err := aead.Open(nil, nil, e.ciphertext, nil)
	if err != nil {
		return Message{}, fmt.Errorf("decrypt a returned message: %w", err)
	}
	return DecodeMessage(plain)
}

// ErrEncrypted explains why a message is still encrypted when it reaches its receiver.
var ErrEncrypted = errors.New("the returned message is still encrypted, because its key is damaged; " +
	"reject the message, which loses its command")

func (k *Key) cipher() (cipher.AEAD, error) {
	block, err := aes.NewCipher(k.secret)
	if err != nil {
		return nil, fmt.Errorf("the key of a returned message: %w", err)
	}
	return cipher.NewGCMWithRandomNonce(block)
}
