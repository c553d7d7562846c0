using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace OpSync.Conventions.Sources;

/// <summary>Rules against waits that can outlive their owner, where no overload exists that could be banned.</summary>
internal static class WaitRules
{
    /// <summary>Finds waits on a channel's <c>Reader</c> or <c>Writer</c> that omit the optional cancellation token.</summary>
    public static IEnumerable<string> ChannelWaitsWithoutToken(SourceFile file) =>
        from call in file.Nodes<InvocationExpressionSyntax>()
        where call.Expression is MemberAccessExpressionSyntax { Expression: MemberAccessExpressionSyntax side } method
            && LacksToken($"{side.Name}.{method.Name}", call.ArgumentList.Arguments.Count)
        select $"{file.At(call)} waits on a channel without a cancellation token. Pass the owner's token.";

    private static bool LacksToken(string method, int arguments) => (method, arguments) is ("Writer.WriteAsync", 1)
        or ("Writer.WaitToWriteAsync" or "Reader.ReadAsync" or "Reader.ReadAllAsync" or "Reader.WaitToReadAsync", 0);
}
