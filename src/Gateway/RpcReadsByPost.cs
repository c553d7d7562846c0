namespace OpSync.Gateway;

/// <summary>Marks an endpoint whose POSTs are not audited unless the <see cref="Changed"/> item is set.</summary>
internal sealed class RpcReadsByPost
{
    /// <summary>Key of the request item that lists the admin methods called, in order of first call.</summary>
    public static readonly object Changed = new();
}
