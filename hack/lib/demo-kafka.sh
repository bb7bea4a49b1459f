# shellcheck shell=bash
# The part of hack/demo that shows an incident on Kafka. REDRIVE names another binary to show.

readonly KAFKA_APPLICATION=demo-kafka-application
readonly KAFKA_CONSOLE=demo-kafka-console
readonly WORK_TOPIC=shop.payments
readonly DEAD_LETTER_TOPIC=$WORK_TOPIC-dlt

kafka_demo_up() {
    "$HACK/dev" up kafka
    kafka_python >/dev/null
}

# The application deletes its topics when it ends.
close_kafka_incident() {
    daemon_stop "$KAFKA_CONSOLE"
    daemon_stop "$KAFKA_APPLICATION"
}

open_kafka_incident() {
    touch database-is-down charged
    rm -f "$LOGS/$KAFKA_APPLICATION.log"
    daemon_start "$KAFKA_APPLICATION" "$PYTHON" "$HACK/python/kafka_incident.py" "$(kafka_address kafka)" "$WORK_TOPIC" "$PWD"
    daemon_ready "$KAFKA_APPLICATION" 180 grep -qx ready "$LOGS/$KAFKA_APPLICATION.log"
}

narrate() {
    [ "$CHECK" = 1 ] || sleep 3
    printf '\n=== %s\n' "$*"
}

# show_command EXIT_CODE COMMAND ARGUMENT...: prints a command of redrive as a user would type it, and runs it.
show_command() {
    local arguments=("$2" --broker "$KAFKA_URI" "${@:3}") status=0
    printf '\n$ redrive %s\n' "${arguments[*]}"
    "$REDRIVE" "${arguments[@]}" </dev/null || status=$?
    [ "$status" = "$1" ] || die "redrive $2 has ended with $status instead of $1"
}

largest_cause() {
    "$REDRIVE" inspect --broker "$KAFKA_URI" --queue "$DEAD_LETTER_TOPIC" --output json |
        "$PYTHON" -c 'import json, sys; print(json.load(sys.stdin)["causes"][0]["id"])'
}

are_charged_once() { # are_charged_once COUNT
    [ "$(wc -l <charged)" = "$1" ] && [ "$(sort -u charged | wc -l)" = "$1" ]
}

work_through_kafka_incident() {
    local cause replay
    narrate "1,000 payments have failed. Where are they, and why did they fail?"
    show_command 0 status
    show_command 0 inspect --queue "$DEAD_LETTER_TOPIC"
    cause=$(largest_cause)
    replay=(replay --queue "$DEAD_LETTER_TOPIC" --cause "$cause" --newer-than 1h --yes)

    narrate "Somebody replays the largest cause while the database is still down. The replay guard stops that."
    show_command 4 "${replay[@]}" --canary-after 3s --canary-tries 1

    narrate "The database is back. Five customers have corrected their payments, and those were charged."
    rm database-is-down
    wait_until 60 "the five corrected payments" are_charged_once 5
    show_command 0 "${replay[@]}" --dry-run

    narrate "Only the last payment of a customer counts. The five outdated records are left out, and then discarded."
    show_command 0 "${replay[@]}" --rate 200 --outdated exclude
    show_command 0 "${replay[@]}" --outdated only --to discard

    narrate "Kafka still has the dead letters, but the ledger lists them: another replay is refused."
    show_command 6 "${replay[@]}" --rate 200
    wait_until 60 "exactly one charge for each of 810 payments" are_charged_once 810
    narrate "The application has charged each of these 810 payments exactly once."
}

open_kafka_console() {
    rm -f "$LOGS/$KAFKA_CONSOLE.log"
    daemon_start "$KAFKA_CONSOLE" env --chdir "$PWD" XDG_STATE_HOME="$PWD" \
        "$REDRIVE" console --broker "$KAFKA_URI" --allow-writes
    daemon_ready "$KAFKA_CONSOLE" 30 grep -q "Open the console" "$LOGS/$KAFKA_CONSOLE.log"
    touch currency-is-fixed
    cat <<TEXT

190 dead letters of two causes are left for you. A fix for the missing currency is deployed; the declined cards would
fail again. Audit records and archives are in $PWD. make demo-down ends the demo.

  $REDRIVE inspect --broker $KAFKA_URI --queue $DEAD_LETTER_TOPIC
  The console (the address works once): $(console_address "$KAFKA_CONSOLE")
TEXT
}

cmd_show_kafka() {
    local start=$SECONDS directory
    hack/check-machine demo kafka
    [ "$CHECK" = 1 ] || say "The first run downloads Kafka and builds Redrive, which takes about 10 minutes on two cores."
    remember_who_started_it
    mkdir -p "$LOGS"
    cluster_and_build kafka_demo_up
    settings_load
    REDRIVE=$(realpath "${REDRIVE:-$(target)/redrive}")
    PYTHON=$(kafka_python)
    KAFKA_URI=kafka://$(kafka_address kafka)
    close_kafka_incident
    directory=$(demo_state)/kafka
    rm -rf "$directory"
    mkdir -p "$directory"
    cd "$directory" || exit
    [ "$CHECK" = 0 ] || trap close_kafka_incident EXIT
    step "the billing application runs, and its database is down" open_kafka_incident
    work_through_kafka_incident
    say "the demo took $((SECONDS - start)) s"
    [ "$CHECK" = 1 ] || open_kafka_console
}
