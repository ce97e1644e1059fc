#!/bin/sh
# Translates the `lego run` of lego 5, which orders or renews, for Debian's lego 4. Rejects all other flags.
set -eu
[ "$1" = run ]
shift
global='' renewal='' path=''
while [ $# -gt 0 ]; do
  case $1 in
    --accept-tos | --http) global="$global $1" ;;
    --server | --email | --domains) global="$global $1 $2" && shift ;;
    --path) path=$2 && shift ;;
    --http.address) global="$global --http.port $2" && shift ;;
    --no-random-sleep) renewal="$renewal $1" ;;
    --renew-days) renewal="$renewal --days $2" && shift ;;
    *) echo "site-lego.sh cannot translate $1" >&2 && exit 2 ;;
  esac
  shift
done
command=run
[ ! -d "$path/certificates" ] || command="renew $renewal"
# shellcheck disable=SC2086 # One argument per word.
exec /lego4 --path "$path" $global $command
