// Package etcdtoken keeps the token of an etcd user, for the clients of gRPC and of the JSON gateway. A sign-in costs
// etcd a password hash and an entry in its log, so a client should sign in rarely.
//
// # Guarantees
//
//   - Concurrent requests share one sign-in. A token is used until etcd refuses it.
//   - The password file is read for each sign-in. A password that etcd has refused is sent at most once a second.
//   - Requests without an answer replace a simple token three times in a row, and then once in ten seconds. They never
//     replace a JSON web token.
package etcdtoken
