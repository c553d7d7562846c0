using OpSync.Storage;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the configuration of a service, such that an error in one chain or node does not affect the others.</summary>
/// <remarks>
/// <code>
/// entry of chains ── invalid ──► its last valid version ── none, or invalid too ──► left out, with its nodes
/// entry of nodes  ── invalid ──► left out, and its stored nodes are only observed
/// </code>
/// </remarks>
/// <param name="lastValid">The entries with which the chains last ran.</param>
/// <param name="findStored">Returns the chain whose data is in a chain's store; null if that is empty or unknown.</param>
internal sealed class ChainLoader(Role role, IReadOnlyList<ChainEntry> lastValid, Func<ChainConfig, ChainIdentity?> findStored)
{
    /// <summary>Creates a loader for a process that has not read its stores yet.</summary>
    public ChainLoader(Role role)
        : this(role, [], static _ => null)
    {
    }

    /// <summary>Records an error for each chain whose store has the data of another chain, as after a testnet reset.</summary>
    public static void CheckStores(SettingValues values, ServiceConfig config, Func<ChainConfig, ChainIdentity?> findStored)
    {
        foreach ((int index, ChainConfig chain) in values.Entries(Settings.Chains).Zip(config.Chains))
        {
            ChainIdentity wanted = ChainIdentity.Of(chain.Spec);
            if (findStored(chain) is not { } stored || stored == wanted) continue;
            values.AddError(
                chain.Rollup is null ? Settings.ChainNetwork[index] : Settings.ChainRollup[index],
                $"The stored data belongs to {stored}, not to {wanted}. If the chain was reset, delete its data with "
                    + $"'opsync chains delete {stored.ChainId}'.");
        }
    }

    /// <summary>
    /// Returns null if an error is in neither a chain nor a node, or if every chain has one. The values then list the errors.
    /// </summary>
    public ServiceConfig? Load(SettingValues values)
    {
        IReadOnlyList<int> entries = values.Entries(Settings.Chains);
        if (entries.Count < 2 || values.HasUnreadFile)
            return new ServiceConfigParser(values, role) { IsolatesNodes = true }.Parse();

        SortedDictionary<int, Failure> failures = [];
        for (SettingValues attempt = values; ; attempt = values.ReadAgain())
        {
            ServiceConfig? config = Parse(attempt, failures);
            ILookup<int?, ConfigProblem> errors = attempt.Problems.ToLookup(static p => SettingValues.ChainIndexOf(p.Path));
            int[] failed = [.. errors.Select(static e => e.Key).OfType<int>()];
            if (failed.Length == 0) return config is null ? null : WithFailures(config, values, attempt, failures);

            // The file may have changed between two attempts.
            if (failed.Any(index => failures.GetValueOrDefault(index) is { Fallback: null })) return null;
            foreach (int index in failed)
            {
                failures[index] = failures.TryGetValue(index, out Failure? first)
                    ? first with { Fallback = null }
                    : new Failure([.. errors[index]], ChainEntry.Find(lastValid, values, index));
            }

            if (entries.All(failures.ContainsKey)) return null;
        }
    }

    private static ServiceConfig WithFailures(
        ServiceConfig config, SettingValues given, SettingValues loaded, SortedDictionary<int, Failure> failures)
    {
        const int errorsMax = 3;
        Dictionary<int, ChainConfig> chains = loaded.Entries(Settings.Chains).Zip(config.Chains).ToDictionary();
        return config with
        {
            HasSeveralChains = true,
            FailedChains =
            [
                .. failures.Select(f => new ChainFailure(
                    ChainEntry.LabelOf(given, f.Key), string.Join(' ', f.Value.Errors.Take(errorsMax)),
                    chains.GetValueOrDefault(f.Key)?.Spec.ChainId)),
            ],
        };
    }

    private ServiceConfig? Parse(SettingValues values, SortedDictionary<int, Failure> failures)
    {
        Dictionary<string, ReadOnlyMemory<byte>> files = [];
        foreach ((int index, Failure failure) in failures)
        {
            values.ReplaceChain(index, failure.Fallback, failure.Errors);
            foreach ((string setting, byte[] content) in failure.Fallback?.Files ?? [])
                files[failure.Fallback!.Values[setting][0]] = content;
        }

        ServiceConfigParser parser = new(values, role)
        {
            HasSkippedChains = failures.Values.Any(static f => f.Fallback is null),
            IsolatesNodes = true,
        };
        ServiceConfig? config = TextFile.ReadWithOverrides(files, parser.Parse);
        if (config is not null) CheckStores(values, config, findStored);
        return config;
    }

    /// <param name="Errors">The errors of the entry in the file.</param>
    /// <param name="Fallback">The entry to use instead; null to leave the chain out.</param>
    private sealed record Failure(ConfigProblem[] Errors, ChainEntry? Fallback);
}
