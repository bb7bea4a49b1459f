// Prints [cause, type, message] for each scenario and input.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/go-playground/validator/v10"
	"github.com/jackc/pgx/v5"
)

type Input struct {
	ID, Token, SKU, Name, Email, Time string
	Number                            int
}

type Item struct {
	Quantity int `validate:"gt=0"`
}

type Order struct {
	Email string `validate:"omitempty,email"`
	ID    string `validate:"omitempty,uuid"`
	Items []Item `validate:"dive"`
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func get(url string, timeout time.Duration) error {
	response, err := (&http.Client{Timeout: timeout}).Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	// net/http has no error for a status.
	return fmt.Errorf("GET %s: unexpected status %s", url, response.Status)
}

func closedURL() string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer listener.Close()
	return "http://" + listener.Addr().String()
}

func provoke(scenario func(Input) error, x Input) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = value.(error)
		}
	}()
	return scenario(x)
}

func main() {
	var inputs []Input
	check(json.Unmarshal([]byte(os.Getenv("INPUTS")), &inputs))
	db, err := pgx.Connect(context.Background(), os.Getenv("DATABASE_URL"))
	check(err)
	sql := func(query string, args ...any) error { return errorOf(db.Exec(context.Background(), query, args...)) }
	decode := func(format string, args ...any) error {
		return json.Unmarshal(fmt.Appendf(nil, format, args...), &Order{})
	}
	validate, api := validator.New().Struct, os.Getenv("API_URL")

	scenarios := map[string]func(Input) error{
		"pgx/unique-email":     func(x Input) error { return sql("insert into customers values (gen_random_uuid(), $1)", x.Email) },
		"pgx/unique-id":        func(x Input) error { return sql("insert into customers values ($1)", x.ID) },
		"pgx/negative-total":   func(x Input) error { return sql("insert into orders (total) values ($1)", -x.Number) },
		"pgx/integer-overflow": func(x Input) error { return sql("insert into orders (total) values ($1)", x.Number<<32) },
		"pgx/no-rows-wrapped": func(x Input) error {
			row := db.QueryRow(context.Background(), "select name from customers where billing_id = $1", x.Token)
			return fmt.Errorf("load customer %s (%s): %w", x.Token, x.Email, row.Scan(&x.Name))
		},
		"http/404":                 func(x Input) error { return get(api+"/customers/"+x.Token, time.Minute) },
		"http/429":                 func(x Input) error { return get(api+"/charges/"+x.ID, time.Minute) },
		"http/503":                 func(x Input) error { return get(api+"/stock/"+x.SKU, time.Minute) },
		"http/timeout":             func(x Input) error { return get(api+"/reports/"+strconv.Itoa(x.Number), time.Second/10) },
		"http/closed-early":        func(x Input) error { return get(api+"/exports/"+x.ID, time.Minute) },
		"http/refused":             func(x Input) error { return get(closedURL()+"/orders/"+x.ID, time.Minute) },
		"json/number-as-id":        func(x Input) error { return decode(`{"ID": %d}`, x.Number) },
		"json/fractional-quantity": func(x Input) error { return decode(`{"Items": [{"Quantity": %d.5}]}`, x.Number) },
		"json/unquoted-string":     func(x Input) error { return decode(`{"Email": %s}`, x.Email) },
		"validator/name-as-email":  func(x Input) error { return validate(Order{Email: x.Name}) },
		"validator/token-as-id":    func(x Input) error { return validate(Order{ID: x.Token}) },
		"validator/zero-quantity": func(x Input) error {
			return validate(Order{Items: append(slices.Repeat([]Item{{1}}, x.Number%12), Item{})})
		},
		"runtime/index":          func(x Input) error { return validate(make([]Item, x.Number%12)[len(x.Name)+12]) },
		"runtime/sku-as-integer": func(x Input) error { return errorOf(strconv.Atoi(x.SKU)) },
		"runtime/date-format":    func(x Input) error { return errorOf(time.Parse(time.DateTime, x.Time)) },
		"runtime/missing-file":   func(x Input) error { return errorOf(os.Open("labels/" + x.SKU + "/" + x.ID + ".zpl")) },
	}
	for _, cause := range slices.Sorted(maps.Keys(scenarios)) {
		for _, x := range inputs {
			err := provoke(scenarios[cause], x)
			if err == nil {
				log.Fatalf("%s did not fail", cause)
			}
			check(json.NewEncoder(os.Stdout).Encode([]string{"go/" + cause, fmt.Sprintf("%T", err), err.Error()}))
		}
	}
}
