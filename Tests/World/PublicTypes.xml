<!-- Runs the SDK's ApiCompat for PublicTypesTests. Earlier and Current are folders with programs. -->
<Project>
  <UsingTask TaskName="Microsoft.DotNet.ApiCompat.Task.ValidateAssembliesTask"
             AssemblyFile="$(MSBuildSDKsPath)/Microsoft.NET.Sdk/tools/net10.0/Microsoft.DotNet.ApiCompat.Task.dll" />
  <Target Name="Compare">
    <ItemGroup>
      <!-- Only this product's assemblies have debug symbols beside them. -->
      <Own Include="$(Earlier)/*.pdb" Exclude="$(Earlier)/Tests.*" />
    </ItemGroup>
    <Error Condition="'@(Own)' == ''" Text="$(Earlier) has no assemblies of this product" />
    <ValidateAssembliesTask LeftAssemblies="@(Own->'$(Earlier)/%(Filename).dll')" RightAssemblies="@(Own->'$(Current)/%(Filename).dll')"
                            LeftAssembliesReferences="$(Frameworks.Replace('|', ',')),$(Earlier)"
                            RightAssembliesReferences="$(Frameworks.Replace('|', ',')),$(Current)"
                            EnableRuleCannotChangeParameterName="true" RoslynAssembliesPath="$(MSBuildToolsPath)/Roslyn/bincore" />
  </Target>
</Project>
