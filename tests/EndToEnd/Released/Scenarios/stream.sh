# Stream stored blocks, resume the stream, download them, and read errors.
mkdir data
tar -xzf "$VECTORS/70af99e/up.tar.gz" -C data
configure
export OPSYNC_P2P_ALLOW_ONLY=true OPSYNC_P2P_ALLOW=192.0.2.1   # the stored peers are not dialed
start
hash=$(get "chains/$chain/blocks/40?format=header" .hash)
same 'block block end' "$(get "chains/$chain/stream?from=39&to=40&format=header" .type | paste -sd ' ')"
same "$hash" "$(get "chains/$chain/stream?from=41&to=41&parent=$hash&format=header" '.block.parentHash // empty')"
same "$hash" "$(opsync stream --gateway $gateway --chain $chain --from 40 --to 40 --format header | jq -r '.block.hash // empty')"
same 8 "$(get "chains/$chain/blocks?from=41&to=48&format=header" .number | wc -l)"
same '["no-such-block",404]' "$(get "chains/$chain/blocks/1000" '[.code, .status]')"
same '["bad-follow",400]' "$(get "chains/$chain/blocks?from=41&follow=true" '[.code, .status]')"

# Select blocks by a hexadecimal height, a tag or a time, and include more than the block.
same "$hash" "$(get "chains/$chain/blocks/0x28?format=header" .hash)"
same 64 "$(get "chains/$chain/blocks/latest?format=header" .number)"
time=$(get "chains/$chain/blocks/40?format=header" '.timestamp | todate')
same "$hash" "$(get "chains/$chain/stream?from=$time&to=40&format=header" '.block.hash // empty')"
included="chains/$chain/stream?from=40&to=40&format=header&include=transactions,heads"
same true "$(get "$included" 'select(.type == "block") | (.transactions | length) == .block.transactionCount')"
same true "$(get "$included" 'select(.type == "heads") | has("finalized")' | sort -u)"

# List a stream that waits for the next block, and end it.
get "chains/$chain/stream?from=64&format=header" '.problem.code // empty' > ended & reader=$!
eventually 1 get streams '.items | length'
exits 0 streams end "$(opsync streams --gateway $gateway --json | jq -r '.items[0].id')" --gateway $gateway
wait $reader
same stream-ended "$(cat ended)"
stop
