using System.Globalization;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Rpc;
using OpSync.Sync.Heads;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses how a chain is followed and which signer and sources are trusted for its tip.</summary>
internal sealed class FollowConfigParser(SettingValues values)
{
    private const string SystemConfigKey = "l1_system_config_address";

    /// <param name="rollup">The chain's rollup config, or null for a known network.</param>
    public FollowOptions Parse(
        string at, ChainSpec spec, ReadOnlyMemory<byte>? rollup, IReadOnlyList<TrustedSourceSettings> sources, Uri? l1,
        RetentionPolicy? keep)
    {
        Address? known = Networks.SignerOf(spec.ChainId);
        Address? configured = values.One<Address?>($"{at}.signer", static t => Address.TryParse(t, out Address address)
            ? address : throw new UsageException($"'{t}' is no address: 0x and 40 hex digits."));
        Address? systemConfig = SystemConfigOf(rollup ?? NetworkRollups.Write(spec));
        if (l1 is not null && systemConfig is null)
            values.AddError(
                $"{at}.l1",
                $"The rollup configuration has no {SystemConfigKey}, so nobody can say where L1 keeps the signer. "
                    + "Add it, or name the signer itself.");
        (bool isOn, ulong depth) = Depth($"{at}.follow.depth");
        if (keep is { } rule) depth = Clip($"{at}.follow.depth", depth, rule, spec);
        return new FollowOptions
        {
            IsOn = isOn,
            Depth = depth,
            KeepsStates = KeepsStates($"{at}.state.follow", sources.Count > 0),
            Signer = configured ?? known,
            IsNetworkSigner = configured is null && known is not null,
            L1 = l1,
            SystemConfig = systemConfig,
            Sources = [.. sources.Select(static s => new SourceEndpoint(s.Url, s.Kind, s.Headers) { DuplicateOf = s.Voice })],
        };
    }

    /// <summary>Parses the block retention policy. Null retains all blocks.</summary>
    public RetentionPolicy? Keep(string at) => values.One<RetentionPolicy?>($"{at}.keep", static t =>
        t.Equals("all", StringComparison.OrdinalIgnoreCase) ? null : RetentionPolicy.TryParse(t, out RetentionPolicy rule) ? rule
            : throw new UsageException($"'{t}' is no rule: give a number of blocks (100000), days (30d), a size (50GB) or all."));

    /// <summary>Parses the receipt retention policy. Null retains receipts as long as their blocks.</summary>
    public RetentionPolicy? Receipts(string at) => !values.Has($"{at}.receipts") ? RetentionPolicy.Day
        : values.One<RetentionPolicy?>($"{at}.receipts", static t =>
            t.Equals("all", StringComparison.OrdinalIgnoreCase) ? null
            : t.Equals("none", StringComparison.OrdinalIgnoreCase) ? RetentionPolicy.Nothing
            : RetentionPolicy.TryParse(t, out RetentionPolicy rule) && rule.Unit != RetentionUnit.Bytes ? rule
            : throw new UsageException($"'{t}' is no rule: give days (30d), a number of blocks (100000), all or none."));

    /// <summary>Limits the follow depth to the retention policy, to avoid fetching blocks that would be pruned.</summary>
    private ulong Clip(string path, ulong depth, RetentionPolicy keep, ChainSpec spec)
    {
        switch (keep.Unit)
        {
            case RetentionUnit.Blocks:
                return Math.Min(depth, (ulong)keep.Amount);
            case RetentionUnit.Days:
                return Math.Min(depth, spec.BlocksIn(TimeSpan.FromDays(keep.Amount), long.MaxValue));
            default:
                if (depth == FollowOptions.All)
                    values.AddError(path, $"'all' does not fit into {keep}: give a number of blocks, or leave it out.");
                return depth;
        }
    }

    private bool KeepsStates(string path, bool hasSource)
    {
        if (!values.Switch(path)) return false;
        if (!hasSource)
        {
            values.Warnings.Add(new ConfigProblem(
                path, values.SourceOf(path),
                "Nobody tells which blocks are safe, and only their states are fetched: name a source."));
        }

        return true;
    }

    private (bool IsOn, ulong Depth) Depth(string path)
    {
        string? text = values.Text(path)?.ToLowerInvariant();
        switch (text)
        {
            case null:
                return (true, 0);
            case "none":
                return (false, 0);
            case "all":
                return (true, FollowOptions.All);
            default:
                if (ulong.TryParse(
                    OpSync.Hosting.Configuration.BlockArgumentParser.Ungroup(text),
                    NumberStyles.None, CultureInfo.InvariantCulture, out ulong depth))
                    return (true, depth);
                values.AddError(path, $"'{text}' is not a number of blocks, all or none.");
                return (true, 0);
        }
    }

    private static Address? SystemConfigOf(ReadOnlyMemory<byte> rollup)
    {
        using JsonDocument document = JsonDocument.Parse(rollup, JsonText.Options);
        return document.RootElement.TryGetProperty(SystemConfigKey, out JsonElement value)
            && value.ValueKind == JsonValueKind.String
            && Address.TryParse(value.GetString(), out Address address) && address != default ? address : null;
    }
}
