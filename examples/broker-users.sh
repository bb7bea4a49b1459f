#!/bin/sh
# Creates a broker user with only the rights that Redrive needs: for the operator, for replays, or for the audit
# stream. If the user exists, the script sets password, tags and permissions again. See docs/install/permissions.md.
set -eu

usage() {
    cat <<'TEXT'
broker-users.sh [OPTIONS] operator|replay|audit USER

  operator   declares and watches the pipelines of a vhost: for the Secret in spec.broker.secretRef
  replay     reads dead letters and publishes them again: for replayPolicy.secretRef
  audit      writes the stream redrive.audit: for the operator's --audit-secret

  --vhost VHOST      the vhost (default /)
  --prefix PREFIX    allow only names with this prefix; can be repeated (default: every name).
                     End it with a separator: "orders" also covers "orders-of-others"
  --queue NAME       like --prefix NAME. (with the dot), but also allows the queue NAME itself
  --exchange NAME    also allow this exchange, which feeds a work queue or is a replay's target;
                     can be repeated
  --application      the operator may declare pipelines of mode Application, which needs the permission
                     to publish to every queue of the vhost
  --replays          replays run as the operator's user, for pipelines without replayPolicy.secretRef;
                     needs the same permission as --application
  --monitoring       the operator may see the user of a consumer on a retry queue
  --configure        the replay user may also declare and delete the queues that it reads: RabbitMQ 4.2.6
                     and 4.3.0 count a queue only for such a user
  --broker URL       use the management API instead of rabbitmqctl, such as https://ADMIN@HOST. The
                     administrator's password is read from REDRIVE_BROKER_PASSWORD. Needs curl
  --print            print the commands and run none

The password is read from REDRIVE_PASSWORD. RABBITMQCTL is the command to run (default rabbitmqctl),
such as "kubectl -n messaging exec -i rmq-server-0 -- rabbitmqctl".
TEXT
}

fail() {
    echo "broker-users.sh: $1" >&2
    exit 1
}

# A name as a part of a regular expression.
escaped() {
    printf '%s' "$1" | sed 's/[][\\.^$*+?(){}|-]/\\&/g'
}

# Adds an alternative to a regular expression.
either() {
    if [ -n "$1" ]; then printf '%s|%s' "$1" "$2"; else printf '%s' "$2"; fi
}

vhost=/ prefixes='' exchanges='' default='' lock='' monitoring='' counted='' print='' broker=''
while [ $# -gt 0 ]; do
    case $1 in
        --vhost | --prefix | --queue | --exchange | --broker) [ $# -ge 2 ] || fail "$1 needs a value" ;;
    esac
    case $1 in
        --vhost) vhost=$2 && shift 2 ;;
        --prefix) prefixes=$(either "$prefixes" "$(escaped "$2")") && shift 2 ;;
        --queue) prefixes=$(either "$prefixes" "$(escaped "$2")(\$|\\.)") && shift 2 ;;
        --exchange) exchanges=$(either "$exchanges" "$(escaped "$2")\$") && shift 2 ;;
        --application) default='|amq\.default$' && shift ;;
        --replays) default='|amq\.default$' lock='|redrive\.lock\.' && shift ;;
        --monitoring) monitoring=,monitoring && shift ;;
        --configure) counted=yes && shift ;;
        --operator-policies) echo "broker-users.sh: $1 is not needed: every user may read operator policies" >&2 && shift ;;
        --broker) broker=${2%/} && broker=${broker:-none} && shift 2 ;;
        --print) print=yes && shift ;;
        -h | --help) usage && exit 0 ;;
        -*) fail "$1 is not an option: see --help" ;;
        *) break ;;
    esac
done
[ $# -eq 2 ] || fail 'give a role and a user name: see --help'
kind=$1 user=$2

names=${prefixes:-.*}
more=${exchanges:+|$exchanges}
case $kind in
    operator)
        tags=policymaker$monitoring
        # The exchange redrive.owner holds the ownership markers. Queues of mode Application dead-letter to the
        # default exchange: the user who declares them needs write permission on it.
        configure="^(redrive\\.owner\$$lock|$names)"
        write="^(redrive\\.owner\$$default|$names)"
        read="^(redrive\\.owner\$|$names$more)"
        ;;
    replay)
        # A replay reads policies for its plan. RabbitMQ has no tag that allows only reading them.
        tags=policymaker
        # The lock is an exclusive queue. It allows only one replay at a time to read a queue.
        configure='^redrive\.lock\.'${counted:+"|^($names)"}
        write="^(amq\\.default\$|$names$more)"
        read="^($names)"
        ;;
    audit)
        tags=
        configure='^redrive\.audit$'
        write='^(redrive\.audit$|amq\.default$)'
        read='^redrive\.audit$'
        ;;
    *) fail "$kind is none of operator, replay, audit" ;;
esac

# A string of JSON, which is also a value in curl's configuration.
string() {
    printf '"%s"' "$(printf '%s' "$1" | sed 's/[\\"]/\\&/g')"
}

# A segment of a URL's path.
segment() {
    printf '%s' "$1" | od -An -v -tx1 | tr -d '\n' | sed 's/  */%/g; s/%$//'
}

# put PATH JSON. curl reads both passwords from standard input, so that no list of processes shows them.
put() {
    if [ -n "$print" ]; then
        printf 'PUT %s/api/%s %s\n' "$url" "$1" "$2"
        return
    fi
    answer=$(printf 'user = %s\ndata = %s\n' "$(string "$admin:$REDRIVE_BROKER_PASSWORD")" "$(string "$2")" |
        curl --config - --silent --show-error --max-time 60 --request PUT --header 'content-type: application/json' \
            --write-out ' %{http_code}' "$url/api/$1") || fail "$url can't be reached"
    case $answer in
        *' 201' | *' 204') ;;
        *) fail "the broker refuses to write ${1%%/*}: $answer" ;;
    esac
}

if [ -n "$broker" ]; then
    case $broker in
        http*://*:*@*) fail '--broker contains a password: put it into REDRIVE_BROKER_PASSWORD' ;;
        http://?*@?* | https://?*@?*) ;;
        *) fail '--broker names no administrator: write https://ADMIN@HOST' ;;
    esac
    admin=${broker#*://} && admin=${admin%@*} url=${broker%%://*}://${broker##*@} password='<password>'
    [ "$user" != "$admin" ] || fail "$admin would lose its rights as an administrator: name another user"
    if [ -z "$print" ]; then
        [ -n "${REDRIVE_PASSWORD:-}" ] || fail 'REDRIVE_PASSWORD is not set: put the password there'
        [ -n "${REDRIVE_BROKER_PASSWORD:-}" ] || fail "REDRIVE_BROKER_PASSWORD is not set: put the password of $admin there"
        password=$REDRIVE_PASSWORD
    fi
    case $password${REDRIVE_BROKER_PASSWORD:-}$admin$configure$write$read in
        *[[:cntrl:]]*) fail 'a password or a name contains a line break or another control character' ;;
    esac
    put "users/$(segment "$user")" "{\"password\": $(string "$password"), \"tags\": \"$tags\"}"
    put "permissions/$(segment "$vhost")/$(segment "$user")" \
        "{\"configure\": $(string "$configure"), \"write\": $(string "$write"), \"read\": $(string "$read")}"
    exit
fi

# Quotes a word, so that you can paste the printed commands.
quoted() {
    printf "'%s'" "$(printf '%s' "$1" | sed "s/'/'\\\\''/g")"
}

run() {
    if [ -n "$print" ]; then
        line=${RABBITMQCTL:-rabbitmqctl}
        for word in "$@"; do line="$line $(quoted "$word")"; done
        printf '%s\n' "$line"
    else
        # RABBITMQCTL may consist of several words.
        # shellcheck disable=SC2086
        ${RABBITMQCTL:-rabbitmqctl} "$@"
    fi
}

# rabbitmqctl reads the password from standard input, so that no list of processes shows it.
if [ -n "$print" ]; then
    run add_user "$user" '<password>'
else
    [ -n "${REDRIVE_PASSWORD:-}" ] || fail 'REDRIVE_PASSWORD is not set: put the password there'
    if run list_users --quiet --no-table-headers | cut -f 1 | grep -qxF -e "$user"; then
        printf '%s\n' "$REDRIVE_PASSWORD" | run change_password "$user"
    else
        printf '%s\n' "$REDRIVE_PASSWORD" | run add_user "$user"
    fi
fi
# Each tag is an argument. Without arguments the command removes all tags.
# shellcheck disable=SC2046
run set_user_tags "$user" $(printf '%s' "$tags" | tr ',' ' ')
run set_permissions -p "$vhost" "$user" "$configure" "$write" "$read"
