package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"
)

// These are the frame kinds of the plain-TCP baseline. A frame consists of a length, a kind and a
// body.
const (
	frameOneWay   = 'w'
	frameAnswered = 'r' // a frame that the server echoes back
)

type baseline struct {
	conn net.Conn
	in   *bufio.Reader
	out  *bufio.Writer
}

func serveBaseline() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go echoBaseline(&baseline{conn, bufio.NewReaderSize(conn, 64<<10), bufio.NewWriterSize(conn, 64<<10)})
		}
	}()
	return l.Addr().String(), nil
}

func echoBaseline(f *baseline) {
	buf := make([]byte, 128<<10)
	for {
		frame, err := f.read(buf)
		if err != nil {
			return
		}
		if frame[4] == frameAnswered {
			if _, err := f.out.Write(frame); err != nil {
				return
			}
		}
		if f.in.Buffered() == 0 && f.out.Flush() != nil {
			return
		}
	}
}

func (f *baseline) read(buf []byte) ([]byte, error) {
	if _, err := io.ReadFull(f.in, buf[:4]); err != nil {
		return nil, err
	}
	n := 4 + int(binary.BigEndian.Uint32(buf))
	_, err := io.ReadFull(f.in, buf[4:n])
	return buf[:n], err
}

func dialBaseline(addr string) (*baseline, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return &baseline{conn, bufio.NewReaderSize(conn, 64<<10), bufio.NewWriterSize(conn, 64<<10)}, nil
}

func frameOf(kind byte) []byte {
	b := make([]byte, 4+1+8+len(text))
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	b[4] = kind
	return b
}

func (f *baseline) oneWay(n int) (time.Duration, error) {
	plain := frameOf(frameOneWay)
	begun := time.Now()
	for range n - 1 {
		if _, err := f.out.Write(plain); err != nil {
			return 0, err
		}
	}
	_, err := f.rounds(1, 1, false)
	return time.Since(begun), err
}

func (f *baseline) rounds(n, atOnce int, _ bool) (time.Duration, error) {
	inFlight := make(chan struct{}, atOnce)
	var failed error
	var readers sync.WaitGroup
	begun := time.Now()
	readers.Go(func() {
		buf := make([]byte, 1<<10)
		for range n {
			_, failed = f.read(buf)
			if failed != nil {
				_ = f.conn.Close() // makes writing fail too
				close(inFlight)
				return
			}
			<-inFlight
		}
	})
	b := frameOf(frameAnswered)
	for range n {
		select {
		case inFlight <- struct{}{}:
		default:
			if err := f.out.Flush(); err != nil {
				return 0, err
			}
			inFlight <- struct{}{}
		}
		if _, err := f.out.Write(b); err != nil {
			return 0, err
		}
	}
	if err := f.out.Flush(); err != nil {
		return 0, err
	}
	readers.Wait()
	return time.Since(begun), failed
}
