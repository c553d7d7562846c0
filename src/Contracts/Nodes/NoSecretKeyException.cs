namespace OpSync.Contracts.Nodes;

/// <summary>A silo refused to store a secret, because it has no key to encrypt it. Nothing was changed.</summary>
public sealed class NoSecretKeyException() : Exception(Text)
{
    /// <summary>The setting that fixes every failure for lack of a key.</summary>
    public const string Advice = "Set cluster.secret to the same long random string on all silos, and restart them.";

    /// <summary>The cause and its fix.</summary>
    public const string Text =
        "The silo has no key to encrypt a JWT secret, or a URL with credentials, a path or a query. " + Advice;
}
