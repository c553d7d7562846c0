# Stream stored blocks, resume the stream, download them, and read an error.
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
stop
