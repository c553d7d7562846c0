using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>Reports what the processes could not apply: configuration changes, DNS lookups and writes.</summary>
internal sealed class ConfigReloadRules
{
    /// <summary>Each process reports at least every minute. One that stops reporting is assumed to have exited.</summary>
    private static readonly TimeSpan ReportTtl = TimeSpan.FromMinutes(3);

    /// <summary>Discovery reports each failed lookup, which can take 30 s to time out.</summary>
    private static readonly TimeSpan DnsReportTtl = TimeSpan.FromSeconds(45);

    /// <summary>Longer than the TTL, so that a few failed lookups open no incident.</summary>
    private static readonly TimeSpan DnsGracePeriod = TimeSpan.FromSeconds(80);

    private const int Max = 256;

    /// <summary>Maximum number of chains or nodes that one finding describes.</summary>
    private const int TextsMax = 3;

    private readonly SortedDictionary<string, (ConfigReloadStatus Status, TimeSpan At)> _reports = new(StringComparer.Ordinal);

    /// <param name="clock">Monotonic time.</param>
    public void Record(ConfigReloadStatus status, TimeSpan clock)
    {
        _reports.Remove(status.Process);
        if (!status.IsHealthy && _reports.Count < Max) _reports[status.Process] = (status, clock);
    }

    public IEnumerable<HealthFinding> Evaluate(TimeSpan clock)
    {
        foreach ((string process, _) in _reports.Where(t => clock - t.Value.At > TtlOf(t.Value.Status)).ToArray())
            _reports.Remove(process);

        ConfigReloadStatus[] all = [.. _reports.Values.Select(static t => t.Status)];
        if (Join(all, static n => n.Error) is { } error)
        {
            yield return new HealthFinding(
                Conditions.ConfigurationMistake,
                $"Configuration reload failed; the previous configuration stays in use. {error}")
            {
                GracePeriod = TimeSpan.Zero,
            };
        }

        foreach (ulong? chainId in all.SelectMany(static n => n.Chains ?? []).Select(static c => c.ChainId).Distinct())
        {
            yield return new HealthFinding(Conditions.ChainNotLoaded, Join(all, n => DescribeFailures(n, chainId))!)
            {
                // A chain that is not running needs a restart, which its text already says.
                Advice = chainId is null ? "'opsync config check' lists the errors." : Conditions.ChainNotLoaded.Advice,
                ChainId = chainId,
                GracePeriod = TimeSpan.Zero,
            };
        }

        if (Join(all, static n => Summarize(n.Nodes ?? [])) is { } nodes)
            yield return new HealthFinding(Conditions.NodeNotLoaded, nodes) { GracePeriod = TimeSpan.Zero };

        if (Join(all, static n => n.NotApplied) is { } reason)
            yield return new HealthFinding(Conditions.ConfigurationNotApplied, reason) { GracePeriod = TimeSpan.Zero };

        if (Join(all, static n => n.SecretsInMemory) is { } secrets)
            yield return new HealthFinding(Conditions.SecretInMemory, secrets) { Advice = null, IsPlanned = true };

        if (Join(all, static n => n.DnsProblem) is { } lookups)
        {
            yield return new HealthFinding(Conditions.DnsFailing, $"DNS lookups fail, so no new pod is found: {lookups}.")
            {
                GracePeriod = DnsGracePeriod,
                IsPlanned = true,
            };
        }

        const string Unstable = "Writes to the store fail intermittently, which can fail commands and delay finality.";
        if (Join(all, static n => n.HasFailingWrites ? Unstable : null) is { } writes)
            yield return new HealthFinding(Conditions.StoreUnstable, writes) { GracePeriod = TimeSpan.Zero };

        if (Join(all, static n => n.Missing is [] ? null : string.Join(' ', n.Missing)) is { } files)
        {
            yield return new HealthFinding(Conditions.ConfigurationFileMissing, files)
            {
                GracePeriod = TimeSpan.Zero,
            };
        }

        if (Join(all, static n => n.Restart is [] ? null : string.Join(", ", n.Restart)) is { } settings)
        {
            yield return new HealthFinding(
                Conditions.RestartNeeded, $"These changed settings require a restart: {settings}.")
            {
                GracePeriod = TimeSpan.Zero,
            };
        }
    }

    private static TimeSpan TtlOf(ConfigReloadStatus status) => status.DnsProblem is null ? ReportTtl : DnsReportTtl;

    private static string? DescribeFailures(ConfigReloadStatus status, ulong? chainId) =>
        Summarize([.. (status.Chains ?? []).Where(c => c.ChainId == chainId).Select(static c => c.Text)]);

    private static string? Summarize(string[] texts)
    {
        if (texts.Length == 0) return null;
        string others = texts.Length > TextsMax ? $" The log lists {texts.Length - TextsMax} more." : "";
        return string.Join(' ', texts.Take(TextsMax)) + others;
    }

    /// <summary>
    /// Joins the processes' messages, each listed once with the names of the reporting processes; null if there are none.
    /// </summary>
    private static string? Join(IEnumerable<ConfigReloadStatus> all, Func<ConfigReloadStatus, string?> textOf)
    {
        string[] texts =
        [
            .. from status in all
               where textOf(status) is not null
               group status.Process by textOf(status) into same
               let names = string.Join(", ", same.Where(static p => p.Length > 0))
               select names.Length == 0 ? same.Key : $"{same.Key} ({names})",
        ];
        return texts.Length == 0 ? null : string.Join("; ", texts);
    }
}
