// Package etcdtoken caches the authentication token of an etcd user, for both the gRPC client and
// the client of etcd's JSON gateway. Clients should sign in rarely, because for each sign-in etcd
// has to hash the password and append an entry to its log.
//
// # Guarantees
//
//   - Concurrent requests share one sign-in. A token is used until etcd refuses it.
//   - The password file is read for each sign-in. A password that etcd has refused is sent at most
//     once a second.
//   - A request that times out discards a token of etcd's type "simple"; see [Keeper.Unanswered].
//     That happens at most three times in a row, and then once in ten seconds. A timeout never
//     discards a JSON web token.
package etcdtoken
