// Package receptionist finds actors in a process by the service that they offer.
//
// Actors register under a [ServiceKey]. Others look them up there, or subscribe to be
// told of every change. Keys are typed: a key for messages of one type never yields an
// actor that takes another type.
//
// An actor that stops is deregistered everywhere. Each system has one actor that keeps
// the directory, the receptionist; [Replace] replaces it. The receptionist also keeps the
// subscriptions to the topics of package pubsub.
//
// [Services] shows operators what there is.
//
// [Replace], [Started], [ToOne] and the messages from [RegisterService] to [SendService] are
// exported for Troupe's own receptionist for clusters. They keep working like every other
// exported name, but get no new features.
//
// Reading order: key, receptionist, directory, list.
package receptionist
