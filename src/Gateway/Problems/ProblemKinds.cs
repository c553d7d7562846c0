namespace OpSync.Gateway.Problems;

/// <summary>A kind of error. A code with both temporary and permanent causes has a kind and a status for each.</summary>
/// <param name="Retry">True if the same request can succeed later, without any other action.</param>
/// <param name="Meaning">One line of Markdown.</param>
internal sealed record ProblemKind(int Status, string Code, bool Retry, string Meaning);

/// <summary>All errors of the REST API. The lists in the OpenAPI document and in the manual are generated from these.</summary>
internal static class ProblemKinds
{
    /// <summary>Ordered by status, and then by code.</summary>
    public static IReadOnlyList<ProblemKind> All { get; } =
    [
        new(400, "bad-address", Retry: false, "The peer's address is invalid"),
        new(400, "bad-behind", Retry: false, "`maxBehind` is negative"),
        new(400, "bad-block", Retry: false, "The block's height or hash is invalid, or outside the range"),
        new(400, "bad-body", Retry: false, "The route does not accept a body"),
        new(400, "bad-chain", Retry: false, "`chain` cannot be combined with `fleetOnly`"),
        new(400, "bad-cursor", Retry: false, "`cursor` is not the `next` value of a page"),
        new(400, "bad-deadline", Retry: false, "The deadline has passed"),
        new(400, "bad-driver", Retry: false, "The node's `driver` is invalid"),
        new(400, "bad-format", Retry: false, "The route does not have this `format`"),
        new(400, "bad-hash", Retry: false, "A hash is not `0x` and 64 hex digits"),
        new(400, "bad-head", Retry: false, "The value of `head` is invalid"),
        new(400, "bad-hours", Retry: false, "`hours` is out of bounds"),
        new(400, "bad-idempotency-key", Retry: false, "`Idempotency-Key` is not one short ASCII value"),
        new(400, "bad-lag", Retry: false, "`maxLag` is out of bounds"),
        new(400, "bad-limit", Retry: false, "`limit` is out of bounds"),
        new(400, "bad-mode", Retry: false, "The node's `syncMode` is invalid"),
        new(400, "bad-name", Retry: false, "A node name is invalid"),
        new(400, "bad-network", Retry: false, "`network` is not an IP address or a subnet"),
        new(400, "bad-node", Retry: false, "The node's settings are incomplete or contradict each other"),
        new(400, "bad-number", Retry: false, "A block height is out of bounds"),
        new(400, "bad-pair", Retry: false, "A message of an HA pair is invalid"),
        new(400, "bad-parent", Retry: false, "`parent` cannot be combined with a tag or with genesis as `from`"),
        new(400, "bad-peer", Retry: false, "A peer ID or an endpoint name is invalid"),
        new(400, "bad-priority", Retry: false, "`priority` is out of bounds"),
        new(400, "bad-range", Retry: false, "The first or last height is missing, out of order or out of bounds"),
        new(400, "bad-rank", Retry: false, "The anchor's `rank` is invalid"),
        new(400, "bad-reason", Retry: false, "`why` is too long"),
        new(400, "bad-request", Retry: false, "The request cannot be parsed"),
        new(400, "bad-seconds", Retry: false, "`seconds` is missing or out of bounds"),
        new(400, "bad-secret", Retry: false, "`jwtSecret` is invalid, or the node has no Engine API"),
        new(400, "bad-state", Retry: false, "`state` is neither `open` nor `ended`"),
        new(400, "bad-target", Retry: false, "`to` is neither a head nor a block hash"),
        new(400, "bad-turn", Retry: false, "The options of the rolling restart are invalid"),
        new(400, "bad-url", Retry: false, "A URL of the node is invalid"),
        new(400, "unknown-parameter", Retry: false, "The route does not have this query parameter"),
        new(401, "unauthorized", Retry: false, "The token is missing, unknown or expired"),
        new(403, "forbidden", Retry: false, "The token lacks a scope, or does not own the range"),
        new(404, "no-such-block", Retry: false, "The block is not stored. The route `/stream` fetches it"),
        new(404, "no-such-chain", Retry: false, "The chain is not configured, or failed to load"),
        new(404, "no-such-file", Retry: false, "The dashboard does not have this file"),
        new(404, "no-such-node", Retry: false, "The node does not exist"),
        new(404, "no-such-peer", Retry: false, "The peer is not known"),
        new(404, "no-such-range", Retry: false, "The range does not exist"),
        new(404, "no-such-route", Retry: false, "The route does not exist"),
        new(404, "no-such-state", Retry: false, "The state of this block was not requested"),
        new(404, "no-such-target", Retry: false, "The target does not exist"),
        new(404, "not-blocked", Retry: false, "No operator has blocked this address"),
        new(405, "method-not-allowed", Retry: false, "The route does not support this HTTP method"),
        new(406, "not-acceptable", Retry: false, "The route has no format that `Accept` allows"),
        new(408, "too-slow", Retry: true, "The request's body did not arrive in time"),
        new(409, "anchor-conflict", Retry: false, "Another block is trusted at this height"),
        new(409, "blocked-full", Retry: false, "The blocklist is full"),
        new(409, "history-conflict", Retry: false, "A source's hash for an old block conflicts with other trusted blocks"),
        new(409, "no-pair", Retry: false, "This instance is not part of an HA pair"),
        new(409, "node-configured", Retry: false, "The node can be changed only in the configuration"),
        new(409, "peer-configured", Retry: false, "The peer can be removed only in the configuration"),
        new(409, "range-ended", Retry: false, "The range has already ended"),
        new(409, "range-not-complete", Retry: false, "The range is paused, has failed, or conflicts with stored blocks"),
        new(409, "range-shared", Retry: false, "The range has several owners"),
        new(409, "state-moved", Retry: false, "The state sync was ended or restarted concurrently"),
        new(409, "still-needed", Retry: true, "A node or a range still needs the blocks, possibly for a long time"),
        new(409, "too-many", Retry: false, "The limit of nodes is reached"),
        new(409, "turn-refused", Retry: false, "The rolling restart cannot start, or another command controls it"),
        new(409, "unknown-parent", Retry: false, "`parent` is not canonical. Drop that block, and request the stream again"),
        new(410, "range-pruned", Retry: false, "The range's blocks were pruned or reorged out. Post it again"),
        new(413, "body-too-large", Retry: false, "The request's body is too large"),
        new(415, "unsupported-media-type", Retry: false, "The request's body is not JSON"),
        new(421, "wrong-host", Retry: false, "The host name is not in `http.hosts`"),
        new(421, "wrong-service", Retry: false, "Another OpSync instance has this address"),
        new(422, "anchors-full", Retry: false, "The limit of anchors is reached"),
        new(422, "idempotency-key-reused", Retry: false, "`Idempotency-Key` was used with a different body"),
        new(422, "no-anchor", Retry: false, "No trusted hash verifies the stream's next block. Set `chains[].historySource`"),
        new(422, "no-head", Retry: false, "The chain has no trusted source or signer that reports this head"),
        new(422, "range-refused", Retry: false, "The range needs an anchor, or its anchor is invalid"),
        new(422, "state-refused", Retry: false, "The state cannot be fetched, for example because its block is not stored"),
        new(422, "target-refused", Retry: false, "The silo does not serve this chain"),
        new(429, "too-many-requests", Retry: true, "The caller has exceeded its rate limit"),
        new(429, "too-many-streams", Retry: true, "The caller has reached its limit of block streams"),
        new(429, "too-many-subscribers", Retry: true, "The caller has reached its limit of event streams"),
        new(500, "internal", Retry: false, "OpSync has a bug. Its log has the details"),
        new(503, "busy", Retry: true, "The gateway is reading too many blocks or request bodies"),
        new(503, "no-anchor-yet", Retry: true, "No trusted source can supply the anchor yet"),
        new(503, "no-head", Retry: true, "This head of the chain is not known yet"),
        new(503, "node-busy", Retry: true, "Other requests keep changing the node"),
        new(503, "range-not-complete", Retry: true, "The range is still running"),
        new(503, "range-refused", Retry: true, "Too many ranges are open, or the chain's head is not known yet"),
        new(503, "state-refused", Retry: true, "A newer state is being fetched, or the safe head is not known yet"),
        new(503, "target-refused", Retry: true, "Too many targets are open"),
        new(503, "too-many-streams", Retry: true, "The gateway has reached its limit of block streams"),
        new(503, "too-many-subscribers", Retry: true, "The gateway has reached its limit of event streams"),
        new(503, "unavailable", Retry: true, "A silo or the database does not respond. A command may still take effect"),
        new(504, "timeout", Retry: true, "The request timed out. A command may still take effect"),
    ];

    /// <summary>Returns null for a rare status of the HTTP server itself, which has the code "error".</summary>
    public static ProblemKind? Find(int status, string code) => All.FirstOrDefault(k => k.Status == status && k.Code == code);

    /// <summary>Returns the table of all errors.</summary>
    public static string ToMarkdown() => "| Status | `code` | `retry` | Meaning |\n|---|---|---|---|\n"
        + string.Concat(All.Select(static k => $"| {k.Status} | `{k.Code}` | {(k.Retry ? "true" : "false")} | {k.Meaning} |\n"));
}
