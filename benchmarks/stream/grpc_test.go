package stream_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// notesMethod is what protoc would generate for
//
//	rpc Notes(google.protobuf.Int64Value) returns (stream google.protobuf.BytesValue);
//
// An element has the number in its first eight bytes.
func notesMethod() grpc.StreamDesc {
	return grpc.StreamDesc{StreamName: "Notes", ServerStreams: true, Handler: func(_ any, call grpc.ServerStream) error {
		var count wrapperspb.Int64Value
		err := call.RecvMsg(&count)
		for i := int64(0); i < count.GetValue() && err == nil; i++ {
			body := binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(text)), uint64(i))
			err = call.SendMsg(wrapperspb.Bytes(append(body, text...)))
		}
		return err
	}}
}

func serveGRPC() (addr string, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	server := grpc.NewServer()
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "bench.Peer", Streams: []grpc.StreamDesc{notesMethod()}}, nil)
	go func() { _ = server.Serve(l) }() // the client reports a failure
	return l.Addr().String(), server.Stop, nil
}

func dialGRPC(addr string) (transfer func(elements int) error, stop func(), err error) {
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		return nil, nil, err
	}
	return func(elements int) error { return consumeGRPC(conn, elements) }, func() { _ = conn.Close() }, nil
}

func consumeGRPC(conn *grpc.ClientConn, elements int) error {
	method := notesMethod()
	call, err := conn.NewStream(context.Background(), &method, "/bench.Peer/Notes")
	if err != nil {
		return err
	}
	if err := errors.Join(call.SendMsg(wrapperspb.Int64(int64(elements))), call.CloseSend()); err != nil {
		return err
	}
	for got := int64(0); ; got++ {
		element := new(wrapperspb.BytesValue)
		switch err := call.RecvMsg(element); {
		case errors.Is(err, io.EOF):
			return complete(got, elements)
		case err != nil:
			return err
		}
		if b := element.GetValue(); len(b) < 8 || int64(binary.BigEndian.Uint64(b)) != got || string(b[8:]) != text {
			return fmt.Errorf("element %d is %q", got, b)
		}
	}
}
