package bot

import (
	"bufio"
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A Bot is a player that walks around, and receives every frame of its room.
type Bot struct {
	// Gateway is the host:port to connect to.
	Gateway    string
	Room, Name string
	// OrderEvery is the positive interval between orders. The bot doesn't wait for their answers.
	OrderEvery time.Duration

	mu        sync.Mutex // guards the fields below
	stats     Stats
	lastFrame time.Time
}

// Stats describes what a bot has experienced.
type Stats struct {
	// Orders counts the confirmed orders, and Frames the received frames.
	Orders, Frames int
	// MonsterSteps is the highest number of the monster's steps that a frame has shown.
	MonsterSteps int
	// LongestPause is the longest time between two frames since the previous call of [Bot.Stats].
	LongestPause time.Duration
}

// Stats returns the bot's statistics, and begins a new period for LongestPause. It may be called
// while the bot plays.
func (b *Bot) Stats() Stats {
	b.mu.Lock()
	defer b.mu.Unlock()
	stats := b.stats
	b.stats.LongestPause = 0
	return stats
}

// Play joins the room and plays. When ctx is done, it stops giving orders, waits for the
// outstanding answers, and returns nil. It returns an error if the connection fails, if an order is
// lost, repeated or applied out of sequence, or if the room's clock goes back.
func (b *Bot) Play(ctx context.Context) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", b.Gateway)
	if err != nil {
		return err
	}
	ordering, stop := context.WithCancel(ctx)
	sent := make(chan int, 1)
	go func() { sent <- b.order(ordering, conn.(*net.TCPConn)) }()
	confirmed, err := b.read(conn)
	stop()
	_ = conn.Close()
	switch orders := <-sent; {
	case err != nil:
		return fmt.Errorf("%s: %w", b.Name, err)
	case ctx.Err() == nil || confirmed != orders:
		return fmt.Errorf("%s: the gateway has closed the connection after %d of %d orders", b.Name, confirmed, orders)
	}
	return nil
}

// order writes the bot's commands until ctx is done, and returns the number of orders. It ignores
// write errors, because a broken connection also ends the reading.
func (b *Bot) order(ctx context.Context, conn *net.TCPConn) (orders int) {
	_, _ = fmt.Fprintf(conn, "fast\njoin %s %s\n", b.Room, b.Name)
	for ticks := time.Tick(b.OrderEvery); ; {
		select {
		case <-ticks:
			orders++
			_, _ = fmt.Fprintf(conn, "go %s\n", b.destination(orders))
		case <-ctx.Done():
			_ = conn.CloseWrite() // the gateway answers what it has received, and then closes
			return orders
		}
	}
}

// destination returns the coordinates of the order with the given number. They look random, but
// the reader can compute them too.
func (b *Bot) destination(order int) string {
	hash := fnv.New32a()
	_, _ = fmt.Fprint(hash, order, b.Name)
	return fmt.Sprint(hash.Sum32()%100, hash.Sum32()/100%100)
}

// read checks the gateway's lines until the connection ends, and returns the number of confirmed
// orders. The room numbers a player's orders as it applies them, so answer n must confirm order n.
func (b *Bot) read(conn io.Reader) (confirmed int, err error) {
	lines, lastTick := bufio.NewScanner(conn), 0
	for lines.Scan() {
		switch line := lines.Text(); {
		case strings.HasPrefix(line, "tick "):
			b.countFrame(numberAfter(line, " after "))
		case strings.HasPrefix(line, "order "), strings.HasPrefix(line, "error"):
			tick, to := numberAfter(line, " tick "), b.destination(confirmed+1)
			if tick < lastTick || line != fmt.Sprintf("order %d at tick %d: walking to {%s}", confirmed+1, tick, to) {
				return confirmed, fmt.Errorf("expected order %d to {%s} at tick %d or later, but read %q", confirmed+1, to, lastTick, line)
			}
			confirmed, lastTick = confirmed+1, tick
			b.countOrder()
		}
	}
	return confirmed, lines.Err()
}

// numberAfter returns the number that follows marker in line, or 0 if there is none.
func numberAfter(line, marker string) int {
	_, rest, _ := strings.Cut(line, marker)
	n, _ := strconv.Atoi(rest[:max(0, strings.IndexAny(rest, " :"))])
	return n
}

func (b *Bot) countOrder() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stats.Orders++
}

func (b *Bot) countFrame(monsterSteps int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if b.stats.Frames > 0 {
		b.stats.LongestPause = max(b.stats.LongestPause, now.Sub(b.lastFrame))
	}
	b.stats.Frames++
	b.stats.MonsterSteps, b.lastFrame = max(b.stats.MonsterSteps, monsterSteps), now
}
