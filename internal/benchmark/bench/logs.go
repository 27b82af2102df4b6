package bench

import (
	"fmt"
	"time"
)

// appendLogLine appends a record of plain text, which is a line of an access log in nginx's combined format.
func (e *Encoder) appendLogLine(dst []byte, ms, _ int64) []byte {
	at := time.UnixMilli(ms).UTC()
	n := e.Random.IntN(1 << 30)
	paths := [...]string{"/users/%d", "/users/%d/orders", "/products/%d?ref=mail", "/search?q=%d", "/cart/items/%d"}
	statuses := [...]int{200, 200, 200, 200, 304, 404, 502}
	dst = fmt.Appendf(dst, `203.0.113.%d - - [%s] "GET `, n%250, at.Format("02/Jan/2006:15:04:05 -0700"))
	dst = fmt.Appendf(dst, paths[n/250%len(paths)], n%100_000)
	return fmt.Appendf(dst, ` HTTP/1.1" %d %d "https://shop.example/" "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"`+"\n",
		statuses[n%len(statuses)], n%9000)
}
