using Microsoft.AspNetCore.Http;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Heights;

/// <summary>The heights that a stream's <c>from</c> and <c>to</c> resolve to.</summary>
/// <param name="To">The last height; null if the stream never ends. It may be one below <paramref name="From"/>.</param>
/// <param name="HasTags">True if either was a tag or a time, so that the caller does not know its height.</param>
internal sealed record StreamRange(ulong From, ulong? To, bool HasTags)
{
    /// <summary>Describes both parameters in the OpenAPI document.</summary>
    public const string Description =
        $"Each of 'from' and 'to' is {HeightParser.BoundFormats}. With a time, 'from' is the first block at or after it, "
        + "and 'to' the last block before it. ";

    /// <summary>Parses, resolves and validates both parameters.</summary>
    /// <param name="hasParent">True if the request has the parameter <c>parent</c>.</param>
    /// <returns>Either the range or the problem.</returns>
    public static async Task<(StreamRange? Range, IResult? Fault)> ResolveAsync(
        string from, string? to, bool hasParent, GatewayChain chain, IGrainFactory grains)
    {
        if (Parse(from) is not { } first) return (null, Invalid(nameof(from), from));
        BlockBound? last = Parse(to);
        if (to is not null && last is null) return (null, Invalid(nameof(to), to));
        if (hasParent && first is not NumberBound)
        {
            return (null, Problem.Bad(
                "bad-parent", "parent needs a height as from, because a tag or a time does not say which block it follows."));
        }

        ChainSpec spec = chain.Spec;
        if (FindTimeFault(first, last, spec) is { } early) return (null, early);

        // One report resolves both tags, so that they are in order.
        HeadsReport? heads = first is TagBound || last is TagBound ? await grains.GetHeads(chain.ChainId).GetReport() : null;
        if (await HeightOfAsync(first, isLast: false) is not { } start) return (null, NoHead(first));
        ulong? end = last is null ? null : await HeightOfAsync(last, isLast: true);
        if (last is not null && end is null) return (null, NoHead(last));

        StreamRange range = new(start, end, HasTags: first is not NumberBound || last is not (null or NumberBound));
        return range.FindFault(spec.Genesis.Number, hasParent) is { } fault ? (null, fault) : (range, null);

        async Task<ulong?> HeightOfAsync(BlockBound bound, bool isLast) => bound switch
        {
            NumberBound height => height.Number,
            TimeBound time => FirstBlockFrom(spec, time.Time) - (isLast ? 1ul : 0ul),
            TagBound head => head.Tag == HeadTag.Unsafe && StreamBounds.IsUnfollowed(heads!)
                ? (await grains.GetReader(chain.ChainId).GetHead())?.Number
                : StreamBounds.Of(heads!, head.Tag, spec.Genesis).Ceiling,
        };

        IResult NoHead(BlockBound tag) => StoredHeads.NoHead(chain, heads!, ((TagBound)tag).Tag);
    }

    /// <summary>Returns the first block at or after a time. The chain's rules also fix the times of future blocks.</summary>
    internal static ulong FirstBlockFrom(ChainSpec spec, DateTimeOffset time)
    {
        if (time <= spec.TimeOf(spec.Genesis.Number)) return spec.Genesis.Number;
        ulong second = (ulong)time.ToUnixTimeSeconds();
        ulong number = second > spec.GenesisTime ? spec.ExpectedNumberAt(second - 1)!.Value + 1 : spec.Genesis.Number;

        // Several blocks may share the second.
        ulong lastOfSecond = spec.ExpectedNumberAt(second)!.Value;
        while (number <= lastOfSecond && spec.TimeOf(number) < time) number++;
        return number;
    }

    private static BlockBound? Parse(string? text) =>
        HeightParser.ParseBound(text) is { } bound and not NumberBound { Number: >= long.MaxValue } ? bound : null;

    private static IResult Invalid(string name, string text) =>
        Problem.Bad("bad-range", $"{name} must be {HeightParser.BoundFormats}, not '{CallerText.Short(text)}'.");

    private static IResult? FindTimeFault(BlockBound first, BlockBound? last, ChainSpec spec)
    {
        DateTimeOffset start = spec.TimeOf(spec.Genesis.Number);
        string genesis = FormattableString.Invariant($"the genesis block {spec.Genesis.Number} of {start.UtcDateTime:s}Z");

        // A migrated chain has older blocks, which the stream would omit silently.
        if (first is TimeBound begin && begin.Time < start && spec.Genesis.Number > 0)
            return Problem.Bad("bad-range", $"from is before {genesis}. OpSync does not serve older blocks.");
        return last is TimeBound end && end.Time <= start
            ? Problem.Bad("bad-range", $"to is not after {genesis}, so no block precedes it.") : null;
    }

    private IResult? FindFault(ulong genesis, bool hasParent)
    {
        if (From < genesis) return Problem.Bad("bad-range", $"from {From} is below the genesis block {genesis}.");
        if (To < genesis) return Problem.Bad("bad-range", $"to {To} is below the genesis block {genesis}.");
        if (From > To + 1) return Problem.Bad("bad-range", $"from {From} is more than 1 above to {To}.");
        return hasParent && From == genesis
            ? Problem.Bad("bad-parent", $"The genesis block {genesis} has no parent. Omit that parameter.") : null;
    }
}
