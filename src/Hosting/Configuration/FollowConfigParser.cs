using System.Globalization;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Rpc;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses how a chain is followed and which signer and sources are trusted for its tip.</summary>
internal sealed class FollowConfigParser(SettingValues values)
{
    private const string SystemConfigKey = "l1_system_config_address";

    /// <param name="rollup">The chain's rollup config, or null for a known network.</param>
    public FollowOptions Parse(
        int index, ChainSpec spec, ReadOnlyMemory<byte>? rollup, IReadOnlyList<TrustedSourceSettings> sources, Uri? l1,
        RetentionPolicy? keep)
    {
        Address? known = Networks.SignerOf(spec.ChainId);
        Address? configured = values.Get<Address?>(Settings.ChainSigner[index], static t =>
            Address.TryParse(t, out Address address) && address != default
                ? address : throw new UsageException($"'{t}' is not an address: expected 0x and 40 hex digits, not all zero."));
        Address? systemConfig = SystemConfigOf(rollup ?? NetworkRollups.Write(spec));
        if (l1 is not null && systemConfig is null)
        {
            values.AddError(
                Settings.ChainL1[index],
                $"The rollup configuration has no {SystemConfigKey}, so the signer cannot be read from L1. "
                    + "Add that key, or set signer instead of l1.");
        }

        (bool isOn, ulong depth) = Depth(Settings.ChainFollowDepth[index]);
        if (keep is { } rule) depth = Clip(Settings.ChainFollowDepth[index], depth, rule, spec);
        return new FollowOptions
        {
            IsOn = isOn,
            Depth = depth,
            KeepsStates = KeepsStates(Settings.ChainStateFollow[index], sources.Count > 0),
            FollowsSourcesInConflict = values.Get(Settings.ChainFollowOnConflict[index], static t => t switch
            {
                "sequencer" => false,
                "sources" => true,
                _ => throw new UsageException($"Invalid value '{t}': expected sequencer or sources."),
            }),
            Finality = values.Get<FinalityMode?>(Settings.ChainFollowFinality[index], static t => t switch
            {
                "proven" => FinalityMode.Proven,
                "source" => FinalityMode.Source,
                _ => throw new UsageException($"Invalid value '{t}': expected proven or source."),
            }),
            Signer = configured ?? known,
            IsNetworkSigner = configured is null && known is not null,
            L1 = l1,
            SystemConfig = systemConfig,
            HistorySource = values.Get(Settings.ChainHistorySource[index], SourceConfigParser.ReadEndpoint),
            Sources =
                [.. sources.Select(static s => new SourceEndpoint(s.Url, s.Kind, s.Headers) { DuplicateOf = s.DuplicateOf })],
        };
    }

    /// <summary>Parses the block retention policy. Null retains all blocks.</summary>
    public RetentionPolicy? Keep(int index) => values.Get(Settings.ChainKeep[index], ParseKeep);

    /// <exception cref="UsageException">The text is not a valid <c>chains[].keep</c>.</exception>
    public static RetentionPolicy? ParseKeep(string text) =>
        text.Equals("all", StringComparison.OrdinalIgnoreCase) ? null : Policy(text) ?? throw new UsageException(
            $"'{text}' is not a retention policy: expected a number of blocks (100000), days (30d), a size (50GB) or all.");

    /// <summary>Parses the receipt retention policy. Null retains receipts as long as their blocks.</summary>
    public RetentionPolicy? Receipts(int index) => values.Get(Settings.ChainReceipts[index], ParseReceipts);

    private static RetentionPolicy? ParseReceipts(string text)
    {
        if (text.Equals("all", StringComparison.OrdinalIgnoreCase)) return null;
        if (text.Equals("none", StringComparison.OrdinalIgnoreCase)) return RetentionPolicy.Nothing;
        return Policy(text) is { Unit: not RetentionUnit.Bytes } policy ? policy : throw new UsageException(
            $"'{text}' is not a retention policy: expected days (30d), a number of blocks, all or none.");
    }

    private static RetentionPolicy? Policy(string text)
    {
        if (!RetentionPolicy.TryParse(JsonText.WholeNumber(text) ?? text, out RetentionPolicy policy)) return null;
        if (policy is not { Unit: RetentionUnit.Blocks, Amount: < (long)RetentionPolicy.NewestKept }) return policy;
        throw new UsageException(
            $"{policy} is a number of blocks, below the minimum of {RetentionPolicy.NewestKept} that are always retained. "
                + $"For days, write {policy}d.");
    }

    /// <summary>Limits the follow depth to the retention policy, to avoid fetching blocks that would be pruned.</summary>
    private ulong Clip(Setting setting, ulong depth, RetentionPolicy keep, ChainSpec spec)
    {
        switch (keep.Unit)
        {
            case RetentionUnit.Blocks:
                return Math.Min(depth, (ulong)keep.Amount);
            case RetentionUnit.Days:
                TimeSpan span = TimeSpan.FromDays(Math.Min(keep.Amount, TimeSpan.MaxValue.Days));
                return Math.Min(depth, spec.BlocksIn(span, long.MaxValue));
            default:
                if (depth == FollowOptions.All)
                    values.AddError(setting, $"'all' does not fit into {keep}: give a number of blocks, or leave it out.");
                return depth;
        }
    }

    private bool KeepsStates(Setting<bool> setting, bool hasSource)
    {
        if (!values.Get(setting)) return false;
        if (!hasSource)
        {
            values.AddWarning(setting, "Only states of safe blocks are fetched, which requires a trusted source: set source.");
        }

        return true;
    }

    private (bool IsOn, ulong Depth) Depth(Setting<string> setting)
    {
        string text = values.Get(setting).ToLowerInvariant();
        switch (text)
        {
            case "none":
                return (false, 0);
            case "all":
                return (true, FollowOptions.All);
            default:
                if (ulong.TryParse(
                    JsonText.WholeNumber(text) ?? HeightParser.Ungroup(text),
                    NumberStyles.None, CultureInfo.InvariantCulture, out ulong depth))
                {
                    return (true, depth);
                }

                values.AddError(setting, $"'{text}' is not a number of blocks, all or none.");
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
