namespace OpSync.Hosting.Configuration;

/// <summary>An entry of <c>chains</c> that failed to load.</summary>
/// <param name="Label">See <see cref="ChainEntry.LabelOf"/>.</param>
/// <param name="ChainId">The chain that runs with its last valid settings instead; null if there are none.</param>
internal sealed record ChainFailure(string Label, string Errors, ulong? ChainId)
{
    public string Text => ChainId is null
        ? $"Failed to load chain '{Label}', so it is not running. {Errors} After the fix, restart OpSync."
        : $"Failed to load chain '{Label}', so its last valid settings stay in use. {Errors}";
}
