namespace OpSync.Grains;

/// <summary>Names of the grain storage providers that the grains use.</summary>
public static class GrainStorageNames
{
    /// <summary>The single provider used by all grains.</summary>
    public const string OpSync = "opsync";
}
