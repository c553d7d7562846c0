namespace OpSync.TestKit;

/// <summary>Valid values of <c>cluster.secret</c>.</summary>
internal static class ClusterSecrets
{
    public const string First = "first-secret-of-a-test-cluster-01";

    public const string Second = "second-secret-of-a-test-cluster-02";
}
